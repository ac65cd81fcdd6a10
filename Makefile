# Run "make" to list the main targets. Only those that depend on "root" need root.

# Under sudo, PATH often lacks the directory of go.
GO := $(firstword $(shell command -v go) $(wildcard /usr/local/go/bin/go /usr/lib/go-1.*/bin/go /snap/bin/go))
ifeq ($(GO),)
$(error go is not in PATH nor in /usr/local/go: see https://go.dev/doc/install)
endif
export PATH := $(dir $(GO)):$(PATH)

# A reproducible build has no cgo, paths or timestamps. The demo, the packages, the tests and the tools use the same
# settings, so that they find each package in the build cache. Debug information would be stripped anyway.
BUILD_FLAGS := -trimpath -buildvcs=false -gcflags=all=-dwarf=false
export CGO_ENABLED := 0
export GOFLAGS := $(strip $(subst $(BUILD_FLAGS),,$(GOFLAGS)) $(BUILD_FLAGS))

VERSION := $(shell tools/version)

SOURCE_DATE := $(shell tools/version time)

# DESTDIR is put before every installed path (for packagers). The packages use PREFIX=/usr.
DESTDIR ?=
PREFIX  ?= /usr/local

# The tools have their own modules, to keep their dependencies out of the main one.
TOOL := $(GO) tool -modfile=tools/go.mod
LINT := $(GO) tool -modfile=tools/lint/go.mod golangci-lint

# A recipe stops at its first failing command, also in the middle of a loop.
SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.PHONY: suites ci services workloads slowness clouds kernels watchdogs kubernetes drbd recipes templates help build install package repository image sbom reproduce demo takeover test stress race verify simulate steady mutate mutants fuzz bench chaos attack upgrade operations fixtures acceptance azure selinux storage stores evidence model check deps clean

# "make help" lists the targets with a comment after "##". CONTRIBUTING.md has the others.
help:
	@awk -F ':.*## ' '/^[a-z]+:.*## / { printf "  make %-8s %s\n", $$1, $$2 }' Makefile
	@echo 'CONTRIBUTING.md says how to run one test, and how to make a release.'

# -s -w strips debug information; stack traces are unaffected.
COMPILE := $(GO) build -ldflags '-s -w -X main.version=$(VERSION)'

# workspace ARCH names the workspace that an architecture needs; see the file.
workspace = $(if $(filter riscv64 loong64,$(1)),GOWORK=$(CURDIR)/tools/bolt.work)

build: ## bin/vipd, one static binary
	$(call workspace,$(shell $(GO) env GOARCH)) $(COMPILE) -o bin/vipd ./cmd/vipd
	@$(call give_back,bin)

# The same for any architecture. Go decides what to rebuild.
bin/vipd-%: FORCE
	GOARCH=$* $(call workspace,$*) $(COMPILE) -o $@ ./cmd/vipd
	@$(call give_back,bin)

install: build ## install into DESTDIR/PREFIX (/usr/local); an existing configuration is kept
	tools/install bin/vipd '$(DESTDIR)' '$(PREFIX)'

# The architectures of the packages, as Go names them; by default that of this machine.
ALL    := amd64 arm64 loong64 ppc64le riscv64 s390x
ARCHES ?= $(shell $(GO) env GOHOSTARCH)
arches := $(ARCHES:all=$(ALL))

package: sbom ## dist/*.deb, dist/*.rpm and their SBOMs; ARCHES='amd64 arm64 …' or ARCHES=all
	for arch in $(arches); do tools/package '$(VERSION)' '$(SOURCE_DATE)' $$arch; done
	@$(call give_back,dist)

# dist/repository: signed apt and dnf repositories of the packages in dist/; KEY=<gpg key> URL=<where it will be served>.
KEY ?=
URL ?=
repository: package
	tools/repository '$(KEY)' '$(URL)'
	@$(call give_back,dist)

# dist/vipd-VERSION.oci.tar: a container image; ARCHES=…
image: $(arches:%=bin/vipd-%)
	tools/image '$(VERSION)' '$(SOURCE_DATE)' $(arches)
	@$(call give_back,dist)

# dist/vipd-ARCH.cdx.json: the modules in the program, as CycloneDX.
# Generated from the binary's build information, without a serial number or timestamp, so that it is reproducible.
sbom: $(arches:%=bin/vipd-%)
	mkdir -p dist
	for arch in $(arches); do $(TOOL) cyclonedx-gomod bin -json -noserial -notimestamp -std -version '$(VERSION)' \
		-output dist/vipd-$$arch.cdx.json bin/vipd-$$arch; done
	@$(call give_back,dist)

# Check that the packages, image and SBOM are reproducible; as root, also test installing and purging them.
reproduce:
	tools/reproduce '$(VERSION)' '$(SOURCE_DATE)'

# PICTURE=docs/failover.svg also draws the crash for the README.
demo: root deps-demo build ## as root: show failovers with three hosts, a load balancer and Apache in network namespaces
	$(GO) run ./test/demo -vipd $(CURDIR)/bin/vipd $(if $(PICTURE),-picture $(PICTURE))

# Migrate booted pairs with HAProxy and PostgreSQL from keepalived to vipd and back, and show the effect on clients.
takeover: STEPS = ^cutover
takeover: acceptance

# The three tiers. test/suites/table.go assigns each test to one.
run_suites = code=0; $(GO) run ./test/remains tools/test $(SUITES) || code=$$?; $(call give_back,dist); exit $$code

test: SUITES = main-job quick
test: root deps-quick build ## as root, 5 minutes: the quick tests, the gate in the kernel, and failovers with real daemons
	@$(run_suites)
	@$(GO) run ./test/suites left-out

ci: root ## as root, 27 minutes: all that must pass before a merge
	.ci/run

STAGES ?=
verify: root deps ## as root, hours: all other checks, before a release; STAGES='model storage …' runs some
	@code=0; tools/verify $(STAGES) || code=$$?; $(call give_back,dist); exit $$code

# Run the SUITES of tools/test. The upgrade builds the previous release from the git history, and keeps it in
# ~/.cache/vipd-releases; FROM names another commit. The clouds need micromamba or moto_server.
export FROM ?=
stress: SUITES = race-quick attacks
race: SUITES = race-unit race-election race-kernel race-simulator-1 race-simulator-2 race-simulator-3
upgrade: SUITES = upgrade
mutants: SUITES = simulator-mutants-lease simulator-mutants-other
mutants: mutate
clouds: SUITES = clouds
clouds: PATH := $(PATH):$(HOME)/.cache/vipd-moto/bin
clouds: deps-clouds
suites stress race upgrade mutants clouds: root deps-test build
	@$(run_suites)

# Follow docs/recipes.md on booted Debian hosts.
# It builds their root file system in ~/.cache/vipd-acceptance the first time.
recipes: SUITES = recipes
recipes: root deps-test deps-recipes build package
	@export VIPD_TEST_PACKAGE="$$(ls -t $(CURDIR)/dist/vipd_*_$$($(GO) env GOARCH).deb | head -1)"; $(run_suites)

# Simulate clusters under random faults in virtual time; HOURS=… SEED=… PROFILE=…
# HOURS is simulated time. SEED is the first seed: `make simulate SEED=17 SEEDS=1` runs only that one.
# The timeline of a seed that fails is saved in dist/test.
HOURS ?= $(if $(SEEDS),0,100)
SEED  ?=
SEEDS ?=
simulate steady: export VIPD_TEST_RESULTS = $(CURDIR)/dist/test
simulate:
	@mkdir -p dist/test
	$(GO) test ./test/simulate -count=1 -timeout 0 -run '^TestSimulate$$' -v -args -rule '$(PROFILE)' -hours $(HOURS) -seed $(or $(SEED),1) $(if $(SEEDS),-seeds $(SEEDS))

# Check that simulated 5 % packet loss and CPU starvation cause no failover; HOURS=…
steady: HOURS = 24
steady:
	@mkdir -p dist/test
	$(GO) test ./test/simulate -count=1 -timeout 0 -run '^TestSteady$$' -v -args -hours $(HOURS) -seed $(or $(SEED),1)

# Mutation tests of the safety code.
mutate: root deps-test
	$(GO) run ./test/mutate

# Fuzz each parser of external input for 10m, and save failures as test cases; FUZZTIME=… FUZZ=…
# Some fuzz targets open netlink sockets and files owned by root; none changes anything on this host.
FUZZTIME ?= 10m
FUZZ     ?= .
fuzz:
	@tools/fuzz '$(FUZZTIME)' '$(FUZZ)'

# Measure vipd, keepalived and Pacemaker for about an hour, and update the docs.
bench: root deps-bench build
	@code=0; $(GO) run ./test/bench -vipd $(CURDIR)/bin/vipd || code=$$?; $(call give_back,dist docs); exit $$code

# SEED determines the faults. Without it, a random seed is chosen and printed.
MINUTES ?= 2
HOSTS   ?= 3

# Inject random, overlapping faults, with a report in dist/; SEED=… MINUTES=… HOSTS=…
chaos: root deps-demo build
	@code=0; seed=$(SEED); : "$${seed:=$$(od -An -N3 -tu4 /dev/urandom | tr -d ' ')}"; \
	$(GO) run ./test/chaos -vipd $(CURDIR)/bin/vipd -version '$(VERSION)' -seed "$$seed" -minutes $(MINUTES) -hosts $(HOSTS) || code=$$?; \
	$(call give_back,dist); exit $$code

# Run network attacks against a three-host test cluster, and report their effect; SECONDS=… ONLY=NAME,…
SECONDS ?= 5
ONLY    ?=
attack: root deps-demo build
	$(GO) run ./test/attack -vipd $(CURDIR)/bin/vipd -seconds $(SECONDS) -only '$(ONLY)'

# Random commands, faults, upgrades and downgrades on real daemons; MINUTES=… SEED=…
operations: MINUTES = 60
operations: root deps
	$(GO) test -tags integration,upgrade ./test/lab -count=1 -timeout 0 -run '^TestRandomOperations$$' -v -args -operations-time $(MINUTES)m -operations-seed $(or $(SEED),2)

# Record the data that the release FROM=… stores, for the tests that open it.
fixtures: root deps deps-fixtures
	$(GO) test -tags integration,upgrade,record ./test/lab -count=1 -parallel 3 -timeout 20m -run '^TestRecordFixture$$' -v
	@$(call give_back,test/compat/testdata)

# Gate, relay and failover on Debian's kernels under QEMU; KERNELS='5.10 6.1 6.12' RUN=…
# The kernels are kept in ~/.cache/vipd-kernels. RUN narrows the tests in the guest, as go test -run does.
KERNELS ?= 5.10 6.1 6.12
kernels: root deps-kernels
	$(GO) run ./test/remains tools/kernels $(KERNELS)

# Fencing by four watchdogs, on two guests with a shared disk under QEMU; RUN=…
watchdogs: root deps-kernels
	$(GO) run ./test/remains tools/watchdogs 6.1

# The recipes for Kubernetes and for DRBD, partly in guests under QEMU; RUN=… Kubernetes needs micromamba.
# They build a Debian root file system in ~/.cache/vipd-setups the first time.
kubernetes: TESTS = Kubernetes
kubernetes: deps-kubernetes
drbd: TESTS = DRBD
kubernetes drbd: root deps-setups package image
	$(GO) run ./test/remains tools/setups "$$(ls -t dist/vipd_*_amd64.deb | head -1)" 'dist/vipd-$(VERSION).oci.tar' '^Test$(TESTS).*$(RUN)'

# Install, use, upgrade and purge the package on three booted Debian hosts, following the docs.
# It builds a Debian root file system in ~/.cache/vipd-acceptance the first time.
# ANSIBLE names a conda environment with another ansible-core than Debian's, such as those that "make templates" leaves.
ANSIBLE ?=
acceptance: root deps-acceptance package
	$(GO) run ./test/remains $(GO) run ./test/acceptance -steps '$(STEPS)' -ansible '$(ANSIBLE)' -package "$$(ls -t dist/vipd_*_$$($(GO) env GOARCH).deb | head -1)"

# The cloud-init of the Azure templates on two booted hosts, against models of Azure's services.
azure: root deps-acceptance package
	$(GO) run ./test/remains $(GO) run ./test/acceptance -azure -package "$$(ls -t dist/vipd_*_$$($(GO) env GOARCH).deb | head -1)"

# The package and two recipes under SELinux enforcing, in a guest under QEMU.
selinux: root deps-acceptance deps-kernels package
	$(GO) run ./test/remains tools/selinux "$$(ls -t dist/vipd_*_amd64.deb | head -1)"

# PostgreSQL on a shared disk with fencing, on two and on three booted hosts, through switchovers and failures.
storage: root deps-acceptance deps-ipmi package
	$(GO) run ./test/remains $(GO) run ./test/acceptance -storage -package "$$(ls -t dist/vipd_*_$$($(GO) env GOARCH).deb | head -1)"

# Ten services of Debian on three booted hosts, through failures and maintenance; SERVICES=regexp.
SERVICES ?= .
services: root deps-acceptance package
	$(GO) run ./test/remains $(GO) run ./test/acceptance -services '$(SERVICES)' -package "$$(ls -t dist/vipd_*_$$($(GO) env GOARCH).deb | head -1)"

# Eleven programs under load on booted hosts, with vipd and with keepalived. ROWS=regexp chooses by PROGRAM/CONDITION,
# DETECT=… replaces the default detection times, and PACKAGE=… tests that .deb instead of this checkout.
ROWS    ?= .
DETECT  ?= 0s
PACKAGE ?=
workloads: root deps-acceptance $(if $(PACKAGE),,package)
	$(GO) run ./test/remains $(GO) run ./test/workloads -rows '$(value ROWS)' -detect $(DETECT) \
		-package "$(or $(PACKAGE),$$(ls -t dist/vipd_*_$$($(GO) env GOARCH).deb | head -1))"

# vipd and keepalived on hosts with slow or failing disks, scarce memory or CPU time, or a full link. CELLS=regexp chooses by
# CLUSTER/CONDITION/HOSTS/EVENT, DETECT=… replaces the detection time, and VIPD=… tests that program instead of this checkout.
CELLS ?= .
VIPD  :=
slowness: root deps-slowness $(if $(VIPD),,build)
	@code=0; $(GO) run ./test/remains $(GO) run ./test/slowness -cells '$(value CELLS)' -detect $(DETECT) \
		-vipd '$(or $(VIPD),$(CURDIR)/bin/vipd)' || code=$$?; $(call give_back,dist); exit $$code

# Test the object store clients against third-party servers in a temporary directory; needs npm and micromamba.
# It installs servers from npm, conda-forge and the Go module proxy.
stores:
	tools/stores

# The Azure templates, the Ansible role and the workflow, validated by their own tools; needs micromamba.
templates:
	tools/templates

# Run chaos, attack, simulate, steady and fuzz, and update the docs; MINUTES=… in total, at least 15.
evidence: MINUTES = 60
evidence: root deps-keepalived build
	@code=0; tools/evidence $(CURDIR)/bin/vipd $(MINUTES) || code=$$?; $(call give_back,dist docs); exit $$code

# Model-check the lease protocol with spin, with and without each rule; QUICK=1 for smaller bounds, MODELS='pair …' for some.
model:
	nice test/model/run $(if $(QUICK),quick,full) $(MODELS)

# The build tags are listed in .golangci.yml. The tag "mutants" replaces files, so its packages are checked with and without it.
TAGS    := $(shell sed -n 's/^  build-tags: \[\(.*\)\]/\1/p' .golangci.yml | tr -d ' ')
MUTATED := ./internal/daemon/reload ./election/group ./election/lease ./election/witness ./test/simulate

check: ## static checks: formatting, vet, lint, vulnerabilities
	@echo '== gofumpt'; files=$$($(TOOL) gofumpt -l .); test -z "$$files" || { echo "$$files: not formatted, run: $(TOOL) gofumpt -w ."; exit 1; }
	@echo '== go vet'; $(GO) vet ./... && $(GO) vet -tags $(TAGS) ./... && $(GO) vet -tags $(TAGS),mutants $(MUTATED)
	@echo '== golangci-lint'; $(LINT) run ./... && $(LINT) run --build-tags mutants $(MUTATED)
	@echo '== govulncheck'; tools/vulncheck $(TOOL) govulncheck ./...
	@echo '== go mod tidy'; $(GO) mod tidy -diff && $(GO) -C tools mod tidy -diff && $(GO) -C tools/lint mod tidy -diff
	@tools/evidence age

# Install the dependencies of all targets; each target also installs its own.
deps:
	tools/deps test kernels recipes acceptance ipmi verify

deps-%: root FORCE
	tools/deps $*

clean: ## remove build output
	rm -rf bin dist

.PHONY: root FORCE
FORCE:
root:
	@test "$$(id -u)" = 0 || { echo 'This needs root (network namespaces, eBPF): sudo make $(MAKECMDGOALS)' >&2; exit 1; }

# give_back changes the owner of files built under sudo to the invoking user.
give_back = if [ -n "$${SUDO_UID:-}" ]; then chown -R "$$SUDO_UID:$$SUDO_GID" $(1); fi
