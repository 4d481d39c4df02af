---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The tests with real programs need root on Debian, and namespaces.
name: Tests
"on":
  pull_request:
  push:
    branches: [main]
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  tests:
    name: make ${{ matrix.target }}
    runs-on: ubuntu-latest
    timeout-minutes: 300
    container:
      image: python:3.13-bookworm
      options: --privileged
    strategy:
      fail-fast: false
      matrix:
        target:
          - test
          - test-rest PARTS=lint-rest
          - test-rest PARTS=lint-ansible
          - test-rest PARTS=integration
          - test-rest PARTS=acceptance
          - test-rest PARTS=real
          - test-rest PARTS=zfs
          - test-rest PARTS=sanity
          - test-rest PARTS=molecule
          - test-rest PARTS=package
    steps:
      - uses: actions/checkout@v4
        # The witness takes releases from the history.
        with: {fetch-depth: 0}
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make ${{ matrix.target }}

  ansible-core:
    name: Sanity and modules, Python ${{ matrix.python }}, ${{ matrix.core }}
    runs-on: ubuntu-latest
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        # "core" is ansible-core 2.19 with Python 3.11, and otherwise 2.21.
        include:
          - {python: "3.11", core: core}
          - {python: "3.12", core: core-2.20}
          - {python: "3.13", core: core}
          - {python: "3.13", core: core-2.22}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: ${{ matrix.python }}
      - run: make matrix PAIRS='${{ matrix.python }} ${{ matrix.core }}'

  ansible-devel:
    # The collection uses internals of ansible-core, which can change without a deprecation.
    name: Modules and playbooks, devel branch of ansible-core
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.13"
      - run: sh tools/enter.sh dev python -m pip install https://github.com/ansible/ansible/archive/devel.tar.gz
      - run: sh tools/enter.sh dev ansible --version
      - run: make unit
      - run: >-
          sh tools/enter.sh dev python -m pytest --numprocesses 4 --dist loadfile
          tests/integration/api tests/integration/controller

  bench:
    name: make bench
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container:
      image: python:3.13-bookworm
      options: --privileged
    steps:
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make bench

  chaos:
    name: Chaos with new seeds, ${{ matrix.options }}
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        options: [--others, --safeguards]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.13"
      - run: sh tools/enter.sh dev python -m tests.integration.chaos --runs 5000 --new-seeds ${{ matrix.options }}
