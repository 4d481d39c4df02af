---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later

namespace: pve
name: mobility
version: 2.3.0
readme: README.md
authors:
  - pve.mobility contributors
description: >-
  Live migration, storage migration, ZFS replication and rolling upgrades for Proxmox VE clusters.
# Only the owner can fill in these addresses. Galaxy requires the first one.
# repository: https://
# issues: https://
# documentation: https://
# homepage: https://
license:
  - GPL-3.0-or-later
tags:
  - proxmox
  - proxmoxve
  - pve
  - virtualization
  - cluster
  - migration
  - replication
  - upgrade
  - maintenance
  - infrastructure
dependencies: {}
# What the collection is made with stays in the repository: a user gets meta, plugins, roles, playbooks, rulebooks,
# documentation, changelogs and licences. tests/system/package compares what is left with a list.
build_ignore:
  - .*
  - changelogs/.plugin-cache.yaml
  - audit-*.html
  - nodes.yml
  - site.yml
  - venv
  - build
  - conftest.py
  - extensions/molecule
  - lab
  - Makefile
  - pyproject.toml
  - requirements
  - tests
  - tools
  - "*.tar.gz"
  - "*.swp"
