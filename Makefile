# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Each target sets up what it needs. You need Python 3.11 or newer, make and access to a Python package index.

MAKEFLAGS += --no-print-directory
.DEFAULT_GOAL := help

PYTHON  ?=
CLUSTER ?= three-nodes
PORT    ?= 8006
SPEED   ?= 1
INVENTORY   ?=
COLLECTIONS ?=
WITHOUT_ZFS ?=
OPTIONS     ?=
PARTS   ?= lint-rest lint-ansible integration acceptance real zfs sanity molecule package
PAIRS   ?= 3.11 core 3.12 core-2.20 3.12 core 3.13 core 3.13 core-2.22

ENTER = @PYTHON='$(PYTHON)' sh tools/enter.sh
ACCEPTANCE = env ACCEPTANCE_INVENTORY="$(INVENTORY)" ACCEPTANCE_COLLECTIONS="$(COLLECTIONS)" ACCEPTANCE_WITHOUT_ZFS="$(WITHOUT_ZFS)"

.PHONY: help demo lab acceptance acceptance-bench bench test test-all test-rest oldest matrix lint unit lint-ansible integration real zfs sanity molecule docs picture package format pins clean

help:  ## list the targets
	@echo "make demo      show the upgrade of a simulated cluster with three nodes"
	@echo "make lab       run a simulated cluster   CLUSTER=$(CLUSTER) PORT=$(PORT) SPEED=$(SPEED)"
	@echo "make test      run quick linters, types, unit tests and the main paths"
	@echo "make test-all  run make test, and then all other tests (make test-rest)"
	@echo "make acceptance        run each playbook on the lab, or on a test cluster   INVENTORY=test-cluster.yml"
	@echo "make acceptance-bench  compare drains with the tools of Proxmox VE   INVENTORY=test-cluster.yml"
	@echo "make oldest    test the modules with Python 3.11 and ansible-core 2.19"
	@echo "make matrix    run module and sanity tests with each supported ansible-core   PAIRS='3.12 core-2.20'"
	@echo "make bench     run the benchmarks and write build/bench.json   SECTIONS='drain upgrade'"
	@echo "make docs      build the documentation as HTML in build/docs"
	@echo "make lint      run the linters, types and house rules"
	@echo "make unit      run the tests of make test"
	@echo "make lint-ansible | integration | real | zfs | sanity | molecule | package   run a part of make test-rest"
	@echo "make molecule SCENARIOS='site zfs_storage'   run some scenarios"
	@echo "make picture   record the picture of the README from the demo (5 minutes)"
	@echo "make format    format the code and fix what ruff can fix"
	@echo "make pins      update the exact versions in requirements/"
	@echo "make clean     remove build results"
	@echo
	@echo "The newest Python from 3.11 on is used. Set PYTHON=/path/to/python3 to use another."

demo:
	$(ENTER) demo python -m pve_lab.demo

lab:
	$(ENTER) demo pve-lab serve --cluster "$(CLUSTER)" --port "$(PORT)" --speed "$(SPEED)" --folder build/lab

# On a genuine cluster, a test can take an hour, so pytest must not report it as hung.
acceptance:
	$(ENTER) dev $(ACCEPTANCE) python -m pytest tests/acceptance -v --tb=short -o faulthandler_timeout=0 $(OPTIONS)

acceptance-bench:
	$(ENTER) dev $(ACCEPTANCE) python -m tests.acceptance.benchmark $(OPTIONS)

bench:
	$(ENTER) dev python -m tests.bench $(SECTIONS)

test:
	$(ENTER) dev python -m tools.check lint-quick unit

test-rest:
	$(ENTER) dev python -m tools.check $(PARTS)

test-all:
	$(ENTER) dev python -m tools.check

# What depends on ansible-core, under the oldest supported one, which is the newest for this Python.
oldest:
	@sh tools/matrix.sh 3.11 core

matrix:
	@SANITY=yes sh tools/matrix.sh $(PAIRS)

lint:
	$(ENTER) dev python -m tools.check lint-quick lint-rest

unit lint-ansible integration real zfs sanity molecule package:
	$(ENTER) dev python -m tools.check $@

format:
	$(ENTER) dev sh -c 'ruff check --fix-only --quiet . ; ruff format . ; ruff check --quiet .'

docs:
	$(ENTER) dev python -m tools.docs

picture:
	$(ENTER) dev sh -c 'ANSIBLE_FORCE_COLOR=1 COLUMNS=122 python -m pve_lab.demo --speed 5 | python -m tools.picture'

pins:
	$(ENTER) dev python -m tools.pins

clean:
	@area=$$("$$(sh tools/python.sh)" -m tools.area) && rm -rf "$$area" build tests/output
