# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The ways in which people log in."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Login:
    """:ivar features: those of the token; none for root. :ivar has_ssh: whether ``ssh pve1`` works."""

    features: tuple = ()
    has_inventory: bool = True
    has_ssh: bool = True

    def with_shells(self, *features):
        """Return the nearest login for work that needs an inventory, and perhaps more features."""
        return Login((*self.features, *features) if self.features else ())


ROOT = Login()
LOGINS = {
    "root": ROOT,
    "token+inventory": Login(("everyday",)),
    "token+ssh": Login(("everyday",), has_inventory=False),
    "token": Login(("everyday",), has_inventory=False, has_ssh=False),
}
FIREWALLED = Login(("everyday",), has_ssh=False)
"""The inventory has the nodes, but each login runs into its timeout."""
WITH_HA = {
    "ha+inventory": Login(("everyday", "ha")),
    "ha": Login(("everyday", "ha"), has_inventory=False, has_ssh=False),
}
