package events

// Message returns the log message of the type. To reword one, add its old text to [reworded].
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
	PairTookOver:         "this host takes over without the other",
	WitnessAwaited:       "this host waits for the vote of the witness",
	DiskHangs:            "a write to the data directory hangs; this host takes over no VIP until it completes",
	OperatorCommand:      "an operator ran a command",
	Started:              "vipd is running",
	UnitFailed:           "unit did not start or stop",
	UnitOnStandby:        "unit runs on a standby",
	CloudAddressStolen:   "the cloud provider's address was stolen, and this host claims it again",
	ConfigurationChanged: "the configuration has changed",
	DiagnosticRaised:     "diagnostic raised",
	DiagnosticCleared:    "diagnostic cleared",
	StatusCritical:       "the status is critical",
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

// TypeWithMessage returns the type that has this message today, or "". It is for entries that were not logged through
// a Type, such as those of hashicorp/raft.
func TypeWithMessage(message string) Type {
	for t, text := range messages {
		if text == message {
			return t
		}
	}
	return ""
}
