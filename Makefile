# `make help` lists the targets.

# A thin project includes this file from its pinned version.
HERE := $(dir $(lastword $(MAKEFILE_LIST)))
IS_CLONE := $(wildcard $(HERE)hatch_build.py)
default-stack := dev
STACK ?= $(default-stack)
PYTHON ?= python3
VENV := .venv/bin
RUN := tools/run
E2E ?=
# One more than the cores: tests spend a third of their time waiting, but every worker has to collect all tests.
WORKERS := $(shell echo $$(($$(nproc 2>/dev/null || getconf _NPROCESSORS_ONLN) + 1)))
# The tests' temporary files are in memory, so only those of failed tests are kept.
IN_MEMORY := -o tmp_path_retention_policy=failed

# Finds scripts by their shebang or shellcheck directive, since many have no extension.
SHELL_FILES = git grep -lIE -e '^\#!/(usr/)?bin/(env )?(ba|da)?sh' -e '^\# shellcheck shell=' -- ':!*.py' ':!*.md' ':!Makefile'
# The packages that also run on macOS.
WORKSTATION := components providers $(addprefix galera_swarm.,cli launcher settings workstation)
DOCKERFILES = git ls-files -- '*Dockerfile' '*Dockerfile.*'

# Keep bytecode: compiling the modules takes more than half of the tests' startup time.
unexport PYTHONDONTWRITEBYTECODE

# Not in .SHELLFLAGS, which macOS's make 3.81 ignores.
SHELL := /bin/bash -o pipefail

.DEFAULT_GOAL := help
.PHONY: commands-after-stacks test-all test-status test-story help up down status preview rotate-key promote etcd-snapshot etcd-restore etcd-defrag test test-long test-scripts test-e2e test-galera test-services test-recovery test-members test-front test-commands test-stock test-vm bench bench-load faults lint fmt setup python venv

help: ## list the targets
	@awk -F ':.*## ' -v clone='$(IS_CLONE)' '/^ifneq .*IS_CLONE/ { hidden = !clone } /^else/ { hidden = 0 } \
		!hidden && /^[a-z0-9-]+:.*## / { printf "  make %-16s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
	@echo "  STACK=name selects the stack (default: dev)"

# Shims over `galera-swarm`, which reads NAME=value like an option. A value is passed through the environment, so
# that it stays text. Variables that skip a safeguard count only on make's command line, never from the shell.
# Those that narrow a command count from both.
CLI = $(check-make) $(PYTHON) $(HERE)tools/cli $@ $(stack-option)
# The default is left to the command, which refuses it if PULUMI_STACK names another stack.
stack-option = $(if $(filter $$(default-stack),$(value STACK)),,--stack=$(call quoted,$(strip $(STACK))))
given = $(foreach .name,$(1),$(if $(filter-out undefined,$(origin $(.name))),$(.name)="$$$(.name)"))
typed = $(call given,$(filter $(1),$(typed-names)))
typed-names = $(strip $(foreach .name,$(.VARIABLES),$(if $(filter command,$(origin $(.name))),$(.name))))
quoted = '$(subst ','\'',$(1))'
# Refuses unknown goals and variables before the first command runs (galera_swarm/cli/commands/make.py).
check-make = $(if $(filter-out STACK PYTHON,$(typed-names))$(word 2,$(MAKECMDGOALS)), \
	$(PYTHON) $(HERE)tools/cli check-make $@ $(foreach .list,MAKECMDGOALS typed-names MAKEFILE_LIST,$(call quoted,$($(.list)))) &&)
.PHONY: recover-state test-alert top-queries report
.PHONY: check doctor patch rejoin drill refresh watch rotate-authority discard force-bootstrap check-consistency cutover recopy resync acknowledge backup backups restore verify-backup backup-copy

up: python ## create or update the stack, and wait until every member is Synced (YES=1, VERBOSE=1)
	@$(CLI) $(call typed,YES VERBOSE)

preview: python ## show what `make up` would change, restart and cost (RAW=1: Pulumi's full output)
	@$(CLI) $(call given,RAW) $(call typed,VERBOSE)

refresh: python ## read the real state of servers and services into Pulumi's state
	@$(CLI) $(call typed,VERBOSE)

down: python ## destroy the stack and delete its data (YES=1; FORCE=1: abandon a sandbox stack; KEPT=1: the backup password is stored; DELETE_DATA=1: also on existing servers)
	@$(CLI) $(call typed,YES FORCE KEPT DELETE_DATA VERBOSE)

check: python ## validate the stack's configuration
	@$(CLI)

status: python ## show the state of servers, members and services (JSON=1)
	@$(CLI) $(call typed,JSON)

doctor: python ## check the servers, and list every problem with its fix (JSON=1)
	@$(CLI) $(call typed,JSON)

test-alert: python ## send a test alert to every receiver, and show what each answered
	@$(CLI)

top-queries: python ## list the queries that took the most time (FOR=seconds; ALL=1: also health checks; JSON=1)
	@$(CLI) $(call typed,FOR ALL JSON)

report: python ## write an archive for a bug report, without secrets (FILE=report.tar.gz)
	@$(CLI) $(call typed,FILE)

patch: python ## install OS updates on one server at a time, and reboot where needed (REBOOT=1, DRY_RUN=1, SERVER=name, ALLOW_DOWNTIME=1)
	@$(CLI) $(call given,DRY_RUN SERVER) $(call typed,REBOOT ALLOW_DOWNTIME)

rejoin: python ## make a broken server a fresh swarm node, and keep its data (SERVER=name, RESET_DOCKER=1, ERASE_DISK=1, YES=1)
	@$(CLI) $(call given,SERVER) $(call typed,RESET_DOCKER ERASE_DISK YES)

drill: python ## kill members, reboot a server and restore a table, and measure write pauses and lost rows (SAFE=1, JSON=1, YES=1)
	@$(CLI) $(call given,SAFE) $(call typed,JSON YES)

watch: python ## refresh the status until Ctrl-C
	@$(CLI)

recover-state: python ## rebuild the local state from its copy on the servers (SERVER=user@host, FILE=state.json, YES=1)
	@$(CLI) $(call typed,SERVER FILE YES)

rotate-key: python ## replace the SSH key of the servers; nothing restarts (YES=1)
	@$(CLI) $(call typed,YES)

rotate-authority: python ## replace the stack's CA in three steps, one for each call (ALL=1: all remaining steps; YES=1)
	@$(CLI) $(call given,ALL) $(call typed,YES)

promote: python ## after a loss of quorum, make the most advanced member Primary (MEMBER=name, FORCE=name, YES=1)
	@$(CLI) $(call given,MEMBER) $(call typed,FORCE YES)

discard: python ## delete the data of a parked member, which then rejoins by SST (MEMBER=name, FORCE=name, YES=1)
	@$(CLI) $(call given,MEMBER) $(call typed,FORCE YES)

force-bootstrap: python ## force a bootstrap from a parked member (MEMBER=name, FORCE=name, YES=1)
	@$(CLI) $(call given,MEMBER) $(call typed,FORCE YES)

check-consistency: python ## compare schemas, accounts and rows of all members while clients write (SOURCE=1: with the replication source)
	@$(CLI) $(call typed,SOURCE)

cutover: python ## make the source read-only, stop replicating, and open this cluster for writes (FORCE=1 if it is gone; SKIP_CHECK=1; YES=1)
	@$(CLI) $(call typed,FORCE SKIP_CHECK YES)

recopy: python ## delete the replicated databases on this cluster, and copy them from the source again (TABLE=shop.orders or DIFFERING=1: only those; YES=1)
	@$(CLI) $(call given,TABLE DIFFERING) $(call typed,YES)

resync: python ## replace the data of a running member with a copy from the others (MEMBER=name, DONOR=name, YES=1)
	@$(CLI) $(call given,MEMBER DONOR) $(call typed,YES)

acknowledge: python ## clear the report that a member was voted out (MEMBER=name, DELETE_DATA=1, YES=1)
	@$(CLI) $(call given,MEMBER) $(call typed,DELETE_DATA YES)

etcd-snapshot: python ## save the etcd database to a file (FILE=etcd.snapshot; STALE=1: also without quorum)
	@$(CLI) $(call given,FILE STALE)

etcd-restore: python ## replace all etcd data with a snapshot (FILE=etcd.snapshot, YES=1)
	@$(CLI) $(call given,FILE) $(call typed,YES)

etcd-defrag: python ## defragment the etcd members, one at a time
	@$(CLI)

backup: python ## take a backup now
	@$(CLI) $(call typed,TAKE_OVER)

backups: python ## list the backups and the moments that can be restored (FIND="DROP TABLE" searches for DDL)
	@$(CLI) $(call typed,FIND SINCE OWN JSON)

restore: python ## restore the cluster; later writes are lost (TO="2026-12-18 16:20:05" or a GTID, BACKUP=id, ABSENT=galera-3, YES=1), or TABLE=shop.orders INTO=new_db
	@$(CLI) $(call given,TO BACKUP ABSENT TABLE DATABASE INTO UPLOADS OWN RESUME) $(call typed,YES KEEP_EVENTS)

verify-backup: python ## run a restore test on a scratch server (BACKUP=id)
	@$(CLI) $(call given,BACKUP)

backup-copy: python ## copy new backups into a second repository (TO=/srv/backups/shop)
	@$(CLI) $(call given,TO) $(call typed,CREATE)

# Up to `else` for a clone of the repository; a project made by `galera-swarm new` has no tests.
ifneq ($(IS_CLONE),)

# One pool with the longest parts first, so that no core waits for a part to end.
test: venv ## the unit tests, without root, Docker or Pulumi
	@$(MAKE) --no-print-directory -j$(WORKERS) --keep-going $(QUICK_PARTS:%=unit-%)

test-all: setup ## every test that has not yet passed on this source, with the faults and the VM: several hours
	@$(VENV)/python -c 'import sys; from tests.e2e.cloud import answers; sys.exit(answers())' || \
		{ echo 'some tests are skipped while a sandbox is up; first run: tools/cli sandbox down' >&2; exit 1; }
	@tools/setup --only browser --quiet
	@$(VENV)/python -m tests.ci.complete

test-status: venv ## which parts of test-all have passed on this source
	@$(VENV)/python -m tests.ci.complete --status

test-long: ## only the tests of test-e2e that are marked long
	@$(MAKE) --no-print-directory test-e2e E2E='-m long'

# A part is one process. More parts would each import all packages again, and xdist workers would each collect all
# tests and receive them one by one, which adds a tenth to the work.
QUICK_PARTS := components services rest cli providers simulations
# These spend their time in other processes and servers: bash, iptables, make, pip, apt, mypy and the sandbox's API.
SCRIPT_PARTS := projects host contract aerospike processes
PARTS := $(QUICK_PARTS) $(SCRIPT_PARTS)
UNIT_projects := $(addprefix tests/unit/,launcher/test_real_projects.py docs/test_own_program.py \
	components/existing/test_hetzner_example.py cli/commands/test_make.py ci/test_script.py)
UNIT_host := tests/unit/components/host
UNIT_aerospike := tests/contract/aerospike
UNIT_processes := $(addprefix tests/unit/,cli/commands/test_streams.py cli/operations/test_docker_client.py \
	launcher/test_own_program.py sandbox_nodes/test_apt.py workstation/test_proxies.py workstation/test_suitable_python.py \
	providers/galera/test_bootstrap.py providers/galera/test_init_scripts.py providers/galera/test_tried_configuration.py \
	providers/consul/test_agent_volume.py docs/test_manual.py)
NO_SCRIPTS := $(addprefix --ignore ,$(UNIT_projects) $(UNIT_host) $(UNIT_processes))
UNIT_components := tests/unit/components $(NO_SCRIPTS)
UNIT_rest := tests/unit $(addprefix --ignore tests/unit/,components services cli providers) $(NO_SCRIPTS)
UNIT_simulations := $(addprefix tests/unit/services/supervisor/,recovery_simulation test_simulation.py)
UNIT_services := tests/unit/services $(addprefix --ignore ,$(UNIT_simulations))
UNIT_cli := tests/unit/cli $(NO_SCRIPTS)
UNIT_providers := tests/unit/providers $(NO_SCRIPTS)
UNIT_contract := tests/contract --ignore $(UNIT_aerospike)

test-scripts: venv ## the slow tests of real processes: shell scripts, the firewall, make, installed projects, the sandbox's API, fake Aerospike nodes
	@$(MAKE) --no-print-directory -j$(WORKERS) --keep-going $(SCRIPT_PARTS:%=unit-%)

.PHONY: $(PARTS:%=unit-%)
$(PARTS:%=unit-%): unit-%:
	@$(VENV)/python -m pytest -q $(IN_MEMORY) $(UNIT_$*) | (trap "" INT; exec sed -u 's/^/$*: /')

# A selection need not match in every part, so the parts note in the file MATCHED that they ran a test.
test-e2e: ## the end-to-end tests, with real Pulumi, swarm and SQL (E2E="-k name" selects)
	@export MATCHED=$$(mktemp); trap 'rm -f "$$MATCHED"' EXIT; \
	$(MAKE) --no-print-directory -j2 --keep-going test-galera test-services test-recovery members-alone members-in-use commands-after-stacks; \
	status=$$?; $(MAKE) --no-print-directory -j1 --keep-going test-front test-story || exit; \
	test -s "$$MATCHED" || { echo 'the selection matches no test' >&2; exit 1; }; exit $$status

# The commands take the sandbox down at the end, so no other test may be using it.
commands-after-stacks: test-galera test-services
	@$(MAKE) --no-print-directory test-commands

test-story: setup ## one stack from up to down: TLS, a killed member, a rolling change, backup, point-in-time recovery
	@$(call pytest-lines,story,tests/e2e/test_story.py)

test-galera: setup ## changes, failures and interrupted runs of database stacks
	@$(call pytest-lines,galera,tests/e2e/galera_stack tests/e2e/test_team.py tests/e2e/test_recover_state.py)

test-services: setup ## stacks with etcd, Consul, Aerospike, backups and monitoring
	@$(call pytest-lines,services,tests/e2e/services tests/e2e/backups tests/e2e/monitored)

test-recovery: setup ## members as plain containers, killed and wiped in every order
	@$(call pytest-lines,recovery,tests/e2e/galera_service/test_recovery.py)

MEMBERS_TESTS := tests/e2e/galera_service --ignore tests/e2e/galera_service/test_recovery.py
test-members: setup ## members as plain containers: partitions, SST, TLS, backups, alerts
	@$(call pytest-lines,members,$(MEMBERS_TESTS))

# The same in two halves, so that no core waits for the last part.
IN_USE := $(addprefix tests/e2e/galera_service/test_,$(addsuffix .py,tls trial upgrade wordpress_installation writer))
.PHONY: members-alone members-in-use
members-alone: setup
	@$(call pytest-lines,members,$(MEMBERS_TESTS) $(addprefix --ignore ,$(IN_USE)))

members-in-use: setup
	@$(call pytest-lines,in-use,$(IN_USE))

test-front: setup ## load balancers, WordPress and the virtual IP, with clients that must not notice a change
	@tools/setup --only browser --quiet
	@$(call pytest-lines,front,tests/e2e/front tests/e2e/address)

test-commands: setup ## the installed package, and the commands of the README and the quickstart
	@$(call pytest-lines,commands,tests/e2e/test_install.py tests/e2e/test_make.py)

# Prefixes each line with a name, since the runs share the terminal. Only pytest handles Ctrl-C, so that it can clean up.
# Status 5 means that no test was selected. Arguments: name, tests, selection unless E2E is set.
define pytest-lines
GALERA_SWARM_BACKEND=file $(RUN) python -m pytest -v $(2) $(or $(E2E),$(3),-m "not long") | (trap "" INT; exec sed -u 's/^/$(1): /'); \
status=$$?; test -n "$$MATCHED" || exit $$status; test $$status -eq 5 || { echo $(1) >>"$$MATCHED"; exit $$status; }
endef

test-stock: setup ## Aerospike's and Percona XtraDB Cluster's tests on the published images; needs a container registry
	@export GALERA_SWARM_STOCK_IMAGES=1; $(call pytest-lines,stock,tests/e2e/services/test_aerospike.py tests/e2e/galera_service/test_percona.py,-m e2e)

test-vm: setup ## virtual machines under QEMU: up, port scan, ingress ports, lack of memory, reboots with a late disk and with locked LUKS devices, down
	@$(call pytest-lines,vm,tests/vm,-s)

faults: setup ## break the running cluster on purpose and measure its recovery
	@GALERA_SWARM_BACKEND=file $(RUN) python -m pytest tests -m faults $(E2E)

.PHONY: soak
soak: setup ## faults during DDL, backups, SST and `up`, on a stack that stays (SOAK=--help)
	@GALERA_SWARM_BACKEND=file $(RUN) python -m tests.faults.soak $(SOAK)

bench: setup ## run the benchmarks; prints a table and writes bench/results
	@GALERA_SWARM_BACKEND=file $(RUN) python -m bench

bench-load: venv ## only the sandbox's API under 20 clients, without Docker
	@$(VENV)/python -m bench --only load

lint: venv ## check style, types, import layers, shell scripts and Dockerfiles
	@$(VENV)/ruff check .
	@$(VENV)/ruff format --check .
	@$(VENV)/mypy
	@$(VENV)/mypy --platform darwin --cache-dir .mypy_cache/darwin $(WORKSTATION:%=-p %)
	@$(VENV)/mypy --python-version 3.11 --follow-imports skip --cache-dir .mypy_cache/agents -p galera_swarm.services
	@$(VENV)/lint-imports
	@$(SHELL_FILES) | xargs -r $(VENV)/shellcheck
	@$(DOCKERFILES) | xargs -r $(VENV)/hadolint

.PHONY: docs
docs: venv ## regenerate the references and build the manual into site/
	@page=docs/reference/configuration.md; { sed '/^<!-- Below/q' $$page; echo; $(VENV)/python -m galera_swarm.settings.reference; } >$$page.new && mv $$page.new $$page
	@$(VENV)/python -m galera_swarm.cli.commands.reference >docs/reference/commands.md
	@$(VENV)/mkdocs build && echo "built site/; to read and search it: $(VENV)/mkdocs serve"

fmt: venv ## format the code and apply automatic fixes
	@$(VENV)/ruff format .
	@$(VENV)/ruff check --fix .

else

test test-all test-status test-story test-long test-scripts test-e2e test-galera test-services test-recovery test-members test-front test-commands test-stock test-vm faults soak bench bench-load lint fmt docs:
	@echo 'make $@ works in a clone of the repository, which has the tests; to check a project, run: make preview' >&2; exit 1

endif

setup: python ## install Pulumi, its plugins, Python packages and Docker
	@$(CLI) --quiet

venv: python
	@$(HERE)tools/setup --only venv --quiet

python:
	@command -v $(PYTHON) >/dev/null || { echo 'galera-swarm needs Python 3.15 or newer; to fix it, install it from https://www.python.org/downloads/' >&2; exit 1; }
