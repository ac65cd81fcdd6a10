package main

import (
	"regexp"
	"slices"
	"strings"
)

var (
	lab       = []string{"test/lab"}
	simulator = []string{"test/simulate"}
)

// named matches the tests with these names after "Test", which are regular expressions.
func named(names ...string) *regexp.Regexp {
	return regexp.MustCompile("^Test(" + strings.Join(names, "|") + ")$")
}

// mainJob are the tests of the lab and the simulator that `make test` runs.
var mainJob = []string{
	// With real daemons and packets:
	"AHolderCheckMovesTheAddressAwayFromADeadApache",
	"TwoHostsHoldWithAWitnessInAStore",
	"EachHostIsAnEntrance",
	"GroupsPreferDifferentHosts",
	"RestartKeepsVIPsServiceAndConnections",
	"PairInTheModeAvailableHealsASplit",
	// Simulated:
	"PairKeepsThePromiseOfItsModeInASplit",
	"PairNeedsEachOfItsRules",
}

// suites is searched from the top. A suite of `make verify` is run by the part of that name in tools/stages.sh.
var suites = []suite{
	// A test of the lab or the simulator is in `make ci` unless it says otherwise.
	{name: "main-job", tier: tierTest, tags: "integration", dirs: slices.Concat(lab, simulator), names: named(mainJob...), flags: "-parallel=6"},
	{name: "scenarios", tier: tierVerify, tags: "integration", dirs: lab, names: named("Scenarios"), flags: "-parallel=4"},
	{name: "lab", tier: tierCI, tags: "integration", dirs: lab, flags: "-parallel=5"},
	{name: "simulator", tier: tierCI, tags: "integration", dirs: simulator},

	// Any other test is in `make test` unless it says otherwise.
	{name: "quick", tier: tierTest, tags: "integration", short: true, flags: "-p=3 -parallel=2"},
	{name: "slow", tier: tierCI, tags: "integration", flags: "-p=3 -parallel=2"},
	{name: "manual", tier: tierVerify, tags: "integration", dirs: []string{"docs"}, flags: "-parallel=3"},
	{name: "differential", tier: tierVerify, tags: "integration", dirs: []string{"test/oracle"}, flags: "-parallel=8 -runs=200"},
	{name: "attacks", tier: tierVerify, tags: "integration", dirs: []string{"test/attack", "test/chaos"}, flags: "-p=1 -parallel=4"},
	{name: "versus", tier: tierVerify, tags: "integration", dirs: lab, names: named("PairVersusKeepalived"), flags: "-v -parallel=8"},
	{name: "long", tier: tierVerify, tags: "integration", flags: "-p=1 -parallel=5"},

	// A test with another build tag needs a line here.
	{
		// A restart must get its CPU time within a lease. Five of these labs need more than a slow machine has.
		name: "upgrade", tier: tierCI, tags: "integration,upgrade", dirs: lab, flags: "-parallel=3",
		names: named("RollingUpgrade.*", "RestartBetweenReleases.*", "TooOld.*"),
	},
	{name: "operations", tier: tierVerify, tags: "integration,upgrade", dirs: lab, names: named("RandomOperations"), external: true},
	{name: "recipes", tier: tierVerify, tags: "integration,stores", dirs: lab, names: named("Recipe.*"), flags: "-v"},
	{name: "clouds", tier: tierVerify, tags: "integration,stores", dirs: lab, names: named("Clouds.*"), flags: "-v"},
	{name: "servers", tier: tierVerify, tags: "integration,stores", dirs: []string{"test/lab", "internal/store/server"}, flags: "-p=1"},
	{name: "stores", tier: tierVerify, tags: "stores", dirs: []string{"internal/store"}, names: named("RealStores"), external: true},
	{name: "browser", tier: tierVerify, tags: "browser"},
	{name: "simulator-mutants-lease", tier: tierVerify, tags: "mutants", dirs: simulator, names: named("Mutants"), flags: "-v -timeout=0"},
	{name: "simulator-mutants-other", tier: tierVerify, tags: "mutants", dirs: simulator, flags: "-v -timeout=0"},
	{name: "kernels", tier: tierVerify, tags: "integration,kernels", dirs: []string{"test/kernels"}, external: true},
	{name: "watchdogs", tier: tierVerify, tags: "kernels", dirs: []string{"test/guests"}, external: true},
	{name: "kubernetes", tier: tierVerify, tags: "kernels", dirs: []string{"test/setups"}, names: named("Kubernetes.*"), external: true},
	{name: "drbd", tier: tierVerify, tags: "kernels", dirs: []string{"test/setups"}, names: named("DRBD.*"), external: true},
	{name: "fixtures", tier: notATest, tags: "integration,upgrade,record", dirs: lab, names: named("RecordFixture", "RecordIncidents"), external: true},
}
