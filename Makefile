# Run "make" to list the targets. Only those marked "as root" need root.

# Under sudo, PATH often lacks the directory of go.
GO := $(firstword $(shell command -v go) $(wildcard /usr/local/go/bin/go /usr/lib/go-1.*/bin/go /snap/bin/go))
ifeq ($(GO),)
$(error go is not in PATH nor in /usr/local/go: see https://go.dev/doc/install)
endif
export PATH := $(dir $(GO)):$(PATH)

# A reproducible build has no cgo, paths or timestamps. The tests and tools use the same settings, so that they find
# each package in the build cache; the EC2 SDK alone takes minutes to compile.
export CGO_ENABLED := 0
export GOFLAGS := $(filter-out -trimpath -buildvcs=%,$(GOFLAGS)) -trimpath -buildvcs=false

VERSION := $(shell tools/version)

SOURCE_DATE := $(shell tools/version time)

# DESTDIR is put before every installed path (for packagers). The packages use PREFIX=/usr.
DESTDIR ?=
PREFIX  ?= /usr/local

# The tools have their own module, to keep their dependencies out of the main one.
TOOL := $(GO) tool -modfile=tools/go.mod

# A recipe stops at its first failing command, also in the middle of a loop.
SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.PHONY: ci services clouds kernels watchdogs recipes templates help build install package repository image sbom reproduce demo takeover test stress race verify simulate steady mutate mutants fuzz bench chaos attack upgrade operations fixtures acceptance storage stores evidence model check deps clean

# The groups of "make help". A target that none of them names is listed as a single suite.
HELP_BUILD   := build install package repository image sbom demo takeover deps clean help
HELP_MERGE   := ci check test stress mutate upgrade kernels
HELP_RELEASE := verify evidence bench fixtures

help: ## list the targets
	@awk -F ':.*## ' ' \
		function group(title, list,   names, n, i) { \
			printf "%s%s:\n", groups++ ? "\n" : "", title; n = split(list, names, " "); \
			for (i = 1; i <= n; i++) if (!shown[names[i]]++) printf "  make %-10s %s\n", names[i], text[names[i]] } \
		/^[a-z]+:.*## / { text[$$1] = $$2; all = all " " $$1 } \
		END { group("Build", "$(HELP_BUILD)"); group("Before a merge", "$(HELP_MERGE)"); \
			group("Before a release", "$(HELP_RELEASE)"); group("Single suites", all) }' Makefile

# -s -w strips debug information; stack traces are unaffected.
COMPILE := $(GO) build -ldflags '-s -w -X main.version=$(VERSION)'

# workspace ARCH names the workspace that an architecture needs; see the file.
workspace = $(if $(filter riscv64 loong64,$(1)),GOWORK=$(CURDIR)/third_party/bolt.work)

build: ## bin/vipd, one static binary
	$(call workspace,$(shell $(GO) env GOARCH)) $(COMPILE) -o bin/vipd ./cmd/vipd
	@$(call give_back,bin)

# The same for any architecture. Go decides what to rebuild.
bin/vipd-%: FORCE
	GOARCH=$* $(call workspace,$*) $(COMPILE) -o $@ ./cmd/vipd
	@$(call give_back,bin)

install: build ## install into DESTDIR/PREFIX (/usr/local); an existing configuration is kept
	install -D -m 0755 bin/vipd $(DESTDIR)$(PREFIX)/bin/vipd
	install -d $(DESTDIR)$(PREFIX)/lib/systemd/system
	for unit in vipd{,-close,-scripts}{,@}.service vipd-scripts{,@}.socket vipd-{witness,reboot,sleep}.service; do \
		sed 's|/usr/bin/vipd|$(PREFIX)/bin/vipd|; s|/usr/share/doc|$(PREFIX)/share/doc|' deploy/$$unit >$(DESTDIR)$(PREFIX)/lib/systemd/system/$$unit; done
	cd $(DESTDIR)$(PREFIX)/lib/systemd/system && \
		for link in {reboot,kexec}.target.wants/vipd-reboot.service sleep.target.requires/vipd-sleep.service; do \
		install -d $${link%/*}; ln -sf ../$${link#*/} $$link; done
	install -D -m 0644 -t $(DESTDIR)$(PREFIX)/share/doc/vipd README.md README.zh-CN.md
	install -D -m 0644 -t $(DESTDIR)$(PREFIX)/share/doc/vipd/docs docs/*.md docs/*.png docs/*.svg
	install -D -m 0755 -t $(DESTDIR)$(PREFIX)/share/doc/vipd/examples deploy/examples/*.sh
	install -m 0644 -t $(DESTDIR)$(PREFIX)/share/doc/vipd/examples deploy/examples/*.conf deploy/examples/50-vipd.rules deploy/examples/vipd.yaml
	for recipe in deploy/examples/*/; do install -D -m 0644 -t $(DESTDIR)$(PREFIX)/share/doc/vipd/$${recipe#deploy/} $$recipe*; done
	install -m 0644 deploy/prometheus/alerts.yml $(DESTDIR)$(PREFIX)/share/doc/vipd/examples/prometheus-alerts.yml
	install -m 0644 deploy/grafana/vipd.json $(DESTDIR)$(PREFIX)/share/doc/vipd/examples/grafana-dashboard.json
	install -D -m 0644 deploy/vipd.8 $(DESTDIR)$(PREFIX)/share/man/man8/vipd.8
	install -D -m 0644 deploy/vipd.yaml.5 $(DESTDIR)$(PREFIX)/share/man/man5/vipd.yaml.5
	install -D -m 0644 deploy/vipd.schema.json $(DESTDIR)$(PREFIX)/share/vipd/vipd.schema.json
	install -m 0755 deploy/examples/event-mail.sh $(DESTDIR)$(PREFIX)/share/vipd/event-mail.sh
	install -D -m 0644 deploy/completion.bash $(DESTDIR)$(PREFIX)/share/bash-completion/completions/vipd
	install -D -m 0644 deploy/completion.zsh $(DESTDIR)$(PREFIX)/share/zsh/site-functions/_vipd
	install -D -m 0644 deploy/completion.fish $(DESTDIR)$(PREFIX)/share/fish/vendor_completions.d/vipd.fish
	install -D -m 0644 deploy/sysusers.conf $(DESTDIR)$(PREFIX)/lib/sysusers.d/vipd.conf
	install -d $(DESTDIR)/etc/vipd
	test -e $(DESTDIR)/etc/vipd/vipd.yaml || install -m 0644 deploy/examples/vipd.yaml $(DESTDIR)/etc/vipd/vipd.yaml
	for script in notify.sh check.sh; do test -e $(DESTDIR)/etc/vipd/$$script || \
		install -m 0755 deploy/examples/$$script $(DESTDIR)/etc/vipd/$$script; done
	@if [ -z "$(DESTDIR)" ]; then systemd-sysusers deploy/sysusers.conf || getent group vipd >/dev/null || groupadd --system vipd; fi
	@if [ -z "$(DESTDIR)" ] && [ -d /run/systemd/system ]; then systemctl daemon-reload; fi

# The architectures of the packages, as Go names them; by default that of this machine.
ALL    := amd64 arm64 loong64 ppc64le riscv64 s390x
ARCHES ?= $(shell $(GO) env GOHOSTARCH)
arches := $(ARCHES:all=$(ALL))

package: sbom ## dist/*.deb, dist/*.rpm and their SBOMs; ARCHES='amd64 arm64 …' or ARCHES=all
	for arch in $(arches); do tools/package '$(VERSION)' '$(SOURCE_DATE)' $$arch; done
	@$(call give_back,dist)

KEY ?=
URL ?=
repository: package ## dist/repository: signed apt and dnf repositories of the packages in dist/; KEY=<gpg key> URL=<where it will be served>
	tools/repository '$(KEY)' '$(URL)'
	@$(call give_back,dist)

image: $(arches:%=bin/vipd-%) ## dist/vipd-VERSION.oci.tar: a container image; ARCHES=…
	tools/image '$(VERSION)' '$(SOURCE_DATE)' $(arches)
	@$(call give_back,dist)

# Generated from the binary's build information, without a serial number or timestamp, so that it is reproducible.
sbom: $(arches:%=bin/vipd-%) ## dist/vipd-ARCH.cdx.json: the modules in the program, as CycloneDX
	mkdir -p dist
	for arch in $(arches); do $(TOOL) cyclonedx-gomod bin -json -noserial -notimestamp -std -version '$(VERSION)' \
		-output dist/vipd-$$arch.cdx.json bin/vipd-$$arch; done
	@$(call give_back,dist)

reproduce: ## check that the packages, image and SBOM are reproducible; as root, also test installing and purging them
	tools/reproduce '$(VERSION)' '$(SOURCE_DATE)'

demo: root deps-demo build ## as root: show failovers with three hosts, a load balancer and Apache in network namespaces
	$(GO) run ./internal/test/demo -vipd $(CURDIR)/bin/vipd

takeover: root deps-keepalived build ## as root: migrate three hosts from keepalived to vipd, and show the effect on clients
	$(GO) run ./internal/test/demo -vipd $(CURDIR)/bin/vipd -takeover

ci: root ## as root: all that must pass before a merge, which is the other targets of this group with KERNELS=5.10
	.ci/run

# `go test ./...` runs the unit tests, as any user.
test: ## as root: unit tests, integration tests with real packets, and a check for leftovers
stress: ## as root: most unit tests with the race detector, the comparison with keepalived, attacks and chaos
race: ## as root: the unit tests, the simulator and the tests in the kernel, all with the race detector
test stress race: root deps-test build
	@code=0; $(GO) run ./internal/test/remains tools/test $@ || code=$$?; $(call give_back,dist); exit $$code

STAGES ?=
verify: root deps ## as root: the slow checks, before a release and after a change to the safety code; STAGES='model storage …'
	@code=0; tools/verify $(STAGES) || code=$$?; $(call give_back,dist); exit $$code

# HOURS is simulated time. SEED is the first seed: `make simulate SEED=17 SEEDS=1` runs only that one.
HOURS ?= $(if $(SEEDS),0,100)
SEED  ?=
SEEDS ?=
simulate: ## simulate clusters under random faults in virtual time; HOURS=… SEED=… PROFILE=…
	$(GO) test ./internal/test/simulate -count=1 -timeout 0 -run '^TestSimulate$$' -v -args -rule '$(PROFILE)' -hours $(HOURS) -seed $(or $(SEED),1) $(if $(SEEDS),-seeds $(SEEDS))

steady: HOURS = 24
steady: ## check that simulated 5 % packet loss and CPU starvation cause no failover; HOURS=…
	$(GO) test ./internal/test/simulate -count=1 -timeout 0 -run '^TestSteady$$' -v -args -hours $(HOURS) -seed $(or $(SEED),1)

mutate: root deps-test ## as root: mutation tests of the safety code
	$(GO) run ./internal/test/mutate

mutants: mutate ## as root: "make mutate", and check that the simulator detects each removed safety rule
	$(GO) test -tags mutants ./internal/test/simulate -count=1 -timeout 60m -run '^TestMutants' -v

# Some fuzz targets open netlink sockets and files owned by root; none changes anything on this host.
FUZZTIME ?= 10m
FUZZ     ?= .
fuzz: ## fuzz each parser of external input for 10m, and save failures as test cases; FUZZTIME=… FUZZ=…
	@tools/fuzz '$(FUZZTIME)' '$(FUZZ)'

bench: root deps-bench build ## as root: measure vipd, keepalived and Pacemaker for about 80 minutes, and update the docs
	@code=0; $(GO) run ./internal/test/bench -vipd $(CURDIR)/bin/vipd || code=$$?; $(call give_back,dist docs); exit $$code

# SEED determines the faults. Without it, a random seed is chosen and printed.
MINUTES ?= 2
HOSTS   ?= 3

chaos: root deps-demo build ## as root: inject random, overlapping faults, with a report in dist/; SEED=… MINUTES=… HOSTS=…
	@code=0; seed=$(SEED); : "$${seed:=$$(od -An -N3 -tu4 /dev/urandom | tr -d ' ')}"; \
	$(GO) run ./internal/test/chaos -vipd $(CURDIR)/bin/vipd -version '$(VERSION)' -seed "$$seed" -minutes $(MINUTES) -hosts $(HOSTS) || code=$$?; \
	$(call give_back,dist); exit $$code

SECONDS ?= 5
ONLY    ?=
attack: root deps-demo build ## as root: run network attacks against a three-host test cluster, and report their effect; SECONDS=… ONLY=NAME,…
	$(GO) run ./internal/test/attack -vipd $(CURDIR)/bin/vipd -seconds $(SECONDS) -only '$(ONLY)'

# Not part of "make test": it builds the releases from the git history, which an archive of the source does not have, and
# keeps them in ~/.cache/vipd-releases. FROM selects one release, or names another commit.
FROM ?=
upgrade: root deps ## as root: rolling upgrade from each release, with switchovers between versions and a downgrade of one host; FROM=…
	FROM='$(FROM)' $(GO) test -tags integration,upgrade ./internal/test/lab -count=1 -parallel 5 -timeout 20m -run '^Test(RollingUpgrade|RandomOperations|Downgrade.*|RestartBetweenReleases.*)$$'

operations: MINUTES = 60
operations: root deps ## as root: random commands, faults, upgrades and downgrades on real daemons; MINUTES=… SEED=…
	$(GO) test -tags integration,upgrade ./internal/test/lab -count=1 -timeout 0 -run '^TestRandomOperations$$' -v -args -operations-time $(MINUTES)m -operations-seed $(or $(SEED),2)

recipes: root deps-recipes ## as root: docs/recipes.md against HAProxy, Patroni, nftables and BIRD, with the outages that clients see
	$(GO) run ./internal/test/remains $(GO) test -tags integration,stores ./internal/test/lab -count=1 -timeout 20m -run '^TestRecipe' -v

clouds: root deps-clouds ## as root: docs/clouds.md against moto and Neutron, and what the relay hides; needs micromamba or moto_server
	PATH=$$PATH:$$HOME/.cache/vipd-moto/bin $(GO) run ./internal/test/remains $(GO) test -tags integration,stores ./internal/test/lab -count=1 -timeout 20m -run '^TestClouds' -v

fixtures: root deps deps-fixtures ## as root: record the data that the release FROM=… stores, for the tests that open it
	FROM='$(FROM)' $(GO) test -tags integration,upgrade,record ./internal/test/lab -count=1 -timeout 20m -run '^TestRecordFixture$$' -v
	@$(call give_back,internal/test/compat/testdata)

# The kernels are kept in ~/.cache/vipd-kernels. RUN narrows the tests in the guest, as go test -run does.
KERNELS ?= 5.10 6.1 6.12
kernels: root deps-kernels ## as root: gate, relay and failover on Debian's kernels under QEMU; KERNELS='5.10 6.1 6.12' RUN=…
	$(GO) run ./internal/test/remains tools/kernels $(KERNELS)

watchdogs: root deps-kernels ## as root: fencing by four watchdogs, on two guests with a shared disk under QEMU; RUN=…
	$(GO) run ./internal/test/remains tools/watchdogs 6.1

# Not part of "make test": it takes minutes, and builds a Debian root file system in ~/.cache/vipd-acceptance the first time.
# ANSIBLE names a conda environment with another ansible-core than Debian's, such as those that "make templates" leaves.
ANSIBLE ?=
acceptance: root deps-acceptance package ## as root: install, use, upgrade and purge the package on three booted Debian hosts, following the docs
	$(GO) run ./internal/test/remains $(GO) run ./internal/test/acceptance -ansible '$(ANSIBLE)' -package "$$(ls -t dist/vipd_*_$$($(GO) env GOARCH).deb | head -1)"

storage: root deps-acceptance deps-ipmi package ## as root: PostgreSQL on a shared disk with fencing, on two and on three booted hosts, through switchovers and failures
	$(GO) run ./internal/test/remains $(GO) run ./internal/test/acceptance -storage -package "$$(ls -t dist/vipd_*_$$($(GO) env GOARCH).deb | head -1)"

SERVICES ?= .
services: root deps-acceptance package ## as root: ten services of Debian on three booted hosts, through failures and maintenance; SERVICES=regexp
	$(GO) run ./internal/test/remains $(GO) run ./internal/test/acceptance -services '$(SERVICES)' -package "$$(ls -t dist/vipd_*_$$($(GO) env GOARCH).deb | head -1)"

# Not part of "make test": it installs servers from npm, conda-forge and the Go module proxy.
stores: ## test the object store clients against third-party servers in a temporary directory; needs npm and micromamba
	tools/stores

templates: ## the Azure templates, the Ansible role and the workflow, validated by their own tools; needs micromamba
	tools/templates

evidence: MINUTES = 60
evidence: root deps-keepalived build ## as root: run chaos, attack, simulate, steady and fuzz, and update the docs; MINUTES=… in total, at least 15
	@code=0; tools/evidence $(CURDIR)/bin/vipd $(MINUTES) || code=$$?; $(call give_back,dist docs); exit $$code

model: ## model-check the lease protocol with spin, with and without each rule; QUICK=1 for smaller bounds
	nice model/run $(if $(QUICK),quick,full)

# The build tags are listed in .golangci.yml. The tag "mutants" replaces files, so its packages are checked with and without it.
TAGS    := $(shell sed -n 's/^  build-tags: \[\(.*\)\]/\1/p' .golangci.yml | tr -d ' ')
MUTATED := ./daemon/internal/reload ./election ./election/lease ./election/witness ./internal/test/simulate

check: ## static checks: formatting, vet, lint, API compatibility, vulnerabilities
	@echo '== gofumpt'; files=$$($(TOOL) gofumpt -l .); test -z "$$files" || { echo "$$files: not formatted, run: $(TOOL) gofumpt -w ."; exit 1; }
	@echo '== go vet'; $(GO) vet ./... && $(GO) vet -tags $(TAGS) ./... && $(GO) vet -tags $(TAGS),mutants $(MUTATED)
	@echo '== golangci-lint'; $(TOOL) golangci-lint run ./... && $(TOOL) golangci-lint run --build-tags mutants $(MUTATED)
	@echo '== exported API'; tools/apicheck 7d6b0f7
	@echo '== govulncheck'; tools/vulncheck $(TOOL) govulncheck ./...
	@echo '== go mod tidy'; $(GO) mod tidy -diff && $(GO) -C tools mod tidy -diff
	@echo '== rules of the house, units'; $(GO) test -count=1 ./internal/test/rules ./deploy
	@tools/evidence age

deps: ## as root: install the dependencies of all targets; each target also installs its own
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
