# shellcheck shell=bash
# The functions that the commands in tools/stages.sh call. A command stops at its first failure.

# remains COMMAND… runs a command, and fails if it leaves a process, a mount, a namespace or a temporary file behind.
remains() { go run ./test/remains "$@"; }

# suite NAME runs a suite of test/suites/table.go, or one of tools/race.sh.
suite() {
	make build
	remains tools/test "$1"
}

# build_package [ARCH] builds the packages, and sets deb to the newest .deb for ARCH, by default for this machine.
build_package() {
	make package
	# shellcheck disable=SC2012 # the names have no spaces
	deb=$(ls -t "$PWD"/dist/vipd_*_"${1:-$(go env GOARCH)}".deb | head -1)
}

# acceptance FLAG… tests the package on booted Debian hosts.
acceptance() {
	build_package
	remains go run ./test/acceptance "$@" -package "$deb"
}

# setups NAME runs the tests of a recipe that needs guests under QEMU. The names of its tests begin with NAME.
setups() {
	build_package amd64
	make image
	remains tools/setups "$deb" "dist/vipd-$(tools/version).oci.tar" "^Test$1.*${RUN:-}"
}

# models ARGUMENT… checks the models whose names grep selects with these arguments, among MODELS or among all.
models() {
	local names bounds=full
	[[ -z ${QUICK:-} ]] || bounds=quick
	if ! names=$(xargs -n 1 <<<"${MODELS:-$(basename -s .pml test/model/*.pml)}" | grep -x "$@"); then
		echo "this part has none of the models ${MODELS:?}"
		return
	fi
	# shellcheck disable=SC2086 # several names
	nice test/model/run $bounds $names
}

# steady checks that simulated packet loss and CPU starvation cause no failover. It saves the timeline of a failing seed.
steady() {
	mkdir -p dist/test
	VIPD_TEST_RESULTS=$PWD/dist/test go test ./test/simulate -count=1 -timeout 0 -run '^TestSteady$' -v \
		-args -hours "${HOURS:-24}" -seed "$SEED"
}

# operations runs random commands, faults, upgrades and downgrades on real daemons.
operations() {
	go test -tags integration,upgrade ./test/lab -count=1 -timeout 0 -run '^TestRandomOperations$' -v \
		-args -operations-time "${MINUTES:-30}m" -operations-seed "$SEED"
}
