package main

import (
	"cmp"
	"slices"
	"strings"
)

// target is what of a package is changed, and which tests must notice.
type target struct {
	dir       string
	files     []string // relative to dir
	functions []string // in which safety is decided; the others say when, not whether. Nil means all but except.
	except    []string
	only      []string // if not nil, make only the changes whose names contain one of these
	skip      []string // leave out the changes whose names contain one of these, because another target has them
	testedIn  string   // the package of the tests, if it is not dir
	tests     []string // files of tests that must notice
	slow      string   // tests in them that take seconds, as a regular expression
	plain     bool     // the package has no property tests, and so lacks their flags
	wiring    bool     // use the operators of wiring.go too, and leave the bounds of comparisons alone
	system    bool     // with wiring: the errors come from system calls, which a test can't make fail
}

func (t target) String() string {
	if t.testedIn != "" {
		return t.dir + " in " + t.testedIn
	}
	return t.dir
}

func (t target) testDir() string { return cmp.Or(t.testedIn, t.dir) }

func (t target) changes(function string) bool {
	return (t.functions == nil || slices.Contains(t.functions, function)) && !slices.Contains(t.except, function)
}

// makes reports whether the change with this name belongs to the target.
func (t target) makes(name string) bool {
	matches := func(part string) bool { return strings.Contains(name, part) }
	return (t.only == nil || slices.ContainsFunc(t.only, matches)) && !slices.ContainsFunc(t.skip, matches)
}

var targets = slices.Concat(leaseTargets, daemonTargets, internalTargets)

// leaseTargets are the parts that keep two gates from being open.
var leaseTargets = []target{
	{
		dir: "election/lease",
		files: []string{
			"protocol.go", "silence.go", "report.go", "guard.go", "heartbeat.go", "view.go",
			"bound.go", "restored.go", "restart.go",
		},
		tests: []string{
			"protocol_test.go", "stored_test.go", "guard_test.go", "heartbeat_test.go", "view_test.go",
			"restart_test.go", "property_test.go", "report_test.go", "incoming_test.go",
		},
		functions: []string{
			"NewProtocol", "Acknowledged", "extend", "voters", "majority", "open", "fault", "promise", "mayFollow", "checkLeader", "mayVote", "vote", "recordCandidacy",
			"checkVote", "boundToOther", "Abdicate", "close", "HasAbdicated", "silent", "maySend", "stepAsideIfHung",
			"acceptTimeoutNow", "checkMayTakeOver", "SetFitness", "Current",
			"handleAppend", "handleVote", "eligible", "hasMissed", "handleTimeoutNow", "checkResponse", "append", "TimeoutNow",
			"handleSerially", "Hear", "HearNow", "recordResponse", "Speak", "Answered", "Configuration", "decodeBound", "learnBound", "SetRestored",
			"mayCount", "coverBound", "checkForgotten", "Suspend", "ResumeProtocol", "carried", "promiseCovering",
		},
	},
	{
		dir: "election/lease", files: []string{"ballot.go", "reservation.go"}, tests: []string{"ballot_test.go", "reservation_test.go"},
		functions: []string{"setCurrent", "writeTerm", "Set", "writeVote", "Reserve", "keepOrWrite", "keep", "Settle", "Suspend", "Resume"},
	},
	{
		dir: "election/claims", plain: true, files: []string{"claims.go"}, tests: []string{"grants_test.go"},
		functions: []string{"loadStored", "Next", "Granted", "submit", "filterClaim", "persist", "record"},
	},
	{
		dir: "election/cluster", plain: true, files: []string{"claim.go"}, tests: []string{"claim_test.go"},
		functions: []string{"Equal", "withClaim", "Disputes"},
	},
	{
		dir: "internal/daemon/placement", plain: true, files: []string{"grants.go"}, tests: []string{"grants_test.go"},
		functions: []string{"cover", "check", "await", "obstacle"},
	},
	{
		dir: "election/pair", plain: true,
		files: []string{"ledger.go", "standing.go", "term.go"},
		tests: []string{"ledger_test.go", "standing_test.go", "term_test.go"},
	},
	{
		dir: "internal/daemon/fencer", plain: true,
		files: []string{"decide.go", "contest.go", "group.go"}, tests: []string{"decide_test.go", "group_test.go"},
	},
	{
		dir: "internal/daemon/takeover", plain: true,
		files: []string{"decide.go", "release.go"}, tests: []string{"decide_test.go", "order_test.go", "takeover_test.go", "intent_test.go", "suspend_test.go"},
	},
	{dir: "internal/daemon/permit", wiring: true, plain: true, files: []string{"permit.go"}, tests: []string{"permit_test.go"}},
	{
		dir: "internal/agent", files: []string{
			"step.go", "lease.go", "addresses.go", "fence.go", "state.go", "clearance.go", "run.go", "place.go", "removal.go",
			"connections.go",
		},
		tests: []string{
			"fence_test.go", "clearance_test.go", "step_test.go", "lease_test.go", "restart_test.go",
			"property_test.go", "addresses_test.go", "interference_test.go", "agent_test.go", "removal_test.go",
		},
		functions: []string{
			"Step", "noteLease", "noteDrift", "hold", "release", "unbind", "cleared", "advanceFencing", "noteClaimed", "noteFenced", "mayHold", "mayBind",
			"mayStart", "waitsFor", "planFencing", "noteStopResult", "noteObserved", "noteConfirmed", "hasReachedVIPs", "placeVIPs",
			"noteRemovalAsked", "want", "advanceRemoval", "answerRemoval", "endService", "hasNothingToStart",
			"mayExit", "hasAllProofs", "servesAfterUnitsFailed", "leaveConnections", "dropConnections", "bequeathConnections",
		},
	},
	{
		dir: "vip", files: []string{"gate.go", "binder.go"},
		tests: []string{
			"program_test.go", "subnet_test.go", "binder_test.go", "clear_test.go", "drift_test.go", "linklocal_test.go", "copies_test.go",
			"prefix_test.go",
		},
		slow:      "Renewed|Expire",
		functions: []string{"arm", "SetDeadline", "Close", "Bind", "Unbind", "unbindExcept", "unbind", "Bound", "present"},
	},
}
