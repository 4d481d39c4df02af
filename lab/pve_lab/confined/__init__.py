# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What Ansible runs on a simulated node, kept away from the files, packages and services of this machine.

Ansible reaches a node by a stand-in for ``ssh``. Every line runs in a restricted bash (:mod:`.bash`), which starts only
the programs of :mod:`.programs` and the modules of :mod:`.modules`. Paths lead into the node's own folder
(:mod:`.folder`). This protects against accidents, not against a playbook that tries to get out.

These files start for every command, so they import nothing of the simulation.
"""
