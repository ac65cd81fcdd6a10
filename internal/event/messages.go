package event

// Message returns the log message of the type.
func (t Type) Message() string { return messages[t] }

var messages = map[Type]string{ //nolint:gochecknoglobals // a constant table
	LeaseGained:          "lease gained",
	LeaseRegained:        "lease regained: the VIPs and the service stay",
	LeaseLost:            "lease lost",
	LeaseInGrace:         "lease lost: the VIPs and the service wait behind the closed gate",
	LeaseReleased:        "lease given up",
	HolderChanged:        "holder changed",
	StateChanged:         "state changed",
	HookFailed:           "hook failed",
	PrepareHookFailed:    "prepare hook failed",
	CannotHold:           "this host can't hold the VIPs",
	AddressConflict:      "ANOTHER HOST ANSWERS FOR THE VIPS, and clients may reach either",
	Fencing:              "fencing the previous holder",
	MemberJoined:         "member joined",
	MemberRemoved:        "member removed",
	SelfRemoved:          "this host was removed from the cluster",
	MemberSilent:         "member is unreachable",
	MemberStopped:        "member was stopped",
	MemberBack:           "member is back",
	WitnessNeeded:        "this host needs the vote of the witness",
	WitnessNotNeeded:     "the other hosts answer: this host no longer needs the vote of the witness",
	StoreUnusable:        "this host can't use the store of the witness",
	StoreUsable:          "this host can use the store of the witness again",
	WitnessLost:          "the witness is lost",
	WitnessAwaited:       "this host waits for the vote of the witness",
	DiskHangs:            "a write to the data directory hangs; this host does not hold the VIPs until it completes",
	OperatorCommand:      "an operator ran a command",
	Started:              "vipd is running",
	UnitFailed:           "unit did not start or stop",
	UnitOnStandby:        "unit runs on a standby",
	ConfigurationChanged: "the configuration has changed",
	CheckChanged:         "check changed",
	SwitchoverStarted:    "handing over",
	Draining:             "draining",
	HookStarted:          "hook begins",
	HookFinished:         "hook finished",
	UnitStarted:          "unit started",
	UnitStopped:          "unit stopped",
	UnitsStarted:         "all units run",
	UnitsStopped:         "all units are stopped",
	UnitRestarting:       "unit restarts",
	Voted:                "this host has voted",
	LateAcknowledgement:  "an acknowledgement came late",
	LateRenewal:          "the lease was renewed at the last moment",
	Stalled:              "this host did nothing for some time",
	ElectionStarted:      "raft: heartbeat timeout reached, starting election",
}

// reworded holds the messages of earlier releases that differ from today's. To reword a message, add its
// old text here.
var reworded = map[string]Type{ //nolint:gochecknoglobals // a constant table
	"lease regained: addresses and service go on":                                                       LeaseRegained,
	"lease lost: addresses and service wait behind the closed gate":                                     LeaseInGrace,
	"this host can't hold the addresses":                                                                CannotHold,
	"ANOTHER HOST ANSWERS FOR THE ADDRESSES, and clients may reach either":                              AddressConflict,
	"fencing a holder before":                                                                           Fencing,
	"member is silent":                                                                                  MemberSilent,
	"the other hosts answer: this host needs the vote of the witness no more":                           WitnessNotNeeded,
	"a write to the data directory hangs; this host does not hold the addresses until it has come back": DiskHangs,
	"an operator gives an order":                                                                        OperatorCommand,
}

// OfUntyped returns the type of an event that does not state it, or "" if it has none. Such events come from
// hashicorp/raft, or were recorded or saved by an earlier release.
func OfUntyped(message string) Type {
	for t, text := range messages {
		if text == message {
			return t
		}
	}
	return reworded[message]
}
