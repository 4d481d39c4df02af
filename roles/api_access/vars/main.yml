---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# ansible_check_mode only knows --check, not the keyword check_mode.
api_access_check_mode: "{{ api_access_chosen.check_mode | default(ansible_check_mode) }}"
