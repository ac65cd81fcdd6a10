package events

import "testing"

func TestStoredReasonsWithoutACodeAreUnderstood(t *testing.T) {
	const stalled = "its clock stood still for 3s, as when a VM is paused"
	for _, c := range []struct{ got, want string }{
		{LostCode("", stalled), "clock_stopped"},
		{LostCode("other", stalled), "other"},
		{LostCode("", "no majority"), ""},
		{WithoutAdvice("no majority: look at the network"), "no majority"},
		{HandOverReason("vm1 handed over: check web fails", "vm1"), "check web fails"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}

func TestStoredEventsWithoutATypeGetItFromTheirMessage(t *testing.T) {
	for want, message := range map[Type]string{
		LeaseGained:          "lease gained",
		LeaseRegained:        "lease regained: addresses and service go on",
		LeaseLost:            "lease lost",
		LeaseInGrace:         "lease lost: addresses and service wait behind the closed gate",
		LeaseReleased:        "lease given up",
		HolderChanged:        "holder changed",
		StateChanged:         "state changed",
		HookFailed:           "hook failed",
		PrepareHookFailed:    "prepare hook failed",
		CannotHold:           "this host can't hold the addresses",
		AddressConflict:      "ANOTHER HOST ANSWERS FOR THE ADDRESSES, and clients may reach either",
		Fencing:              "fencing a holder before",
		MemberJoined:         "member joined",
		MemberRemoved:        "member removed",
		SelfRemoved:          "this host was removed from the cluster",
		MemberSilent:         "member is silent",
		MemberStopped:        "member was stopped",
		MemberBack:           "member is back",
		WitnessNeeded:        "this host needs the vote of the witness",
		WitnessNotNeeded:     "the other hosts answer: this host needs the vote of the witness no more",
		StoreUnusable:        "this host can't use the store of the witness",
		StoreUsable:          "this host can use the store of the witness again",
		WitnessLost:          "the witness is lost",
		WitnessAwaited:       "this host waits for the vote of the witness",
		DiskHangs:            "a write to the data directory hangs; this host does not hold the addresses until it has come back",
		OperatorCommand:      "an operator gives an order",
		Started:              "vipd is running",
		ConfigurationChanged: "the configuration has changed",
		CheckChanged:         "check changed",
		SwitchoverStarted:    "handing over",
		Draining:             "draining",
		HookStarted:          "hook begins",
		HookFinished:         "hook finished",
		Voted:                "this host has voted",
		LateAcknowledgement:  "an acknowledgement came late",
		LateRenewal:          "the lease was renewed at the last moment",
		Stalled:              "this host did nothing for some time",
	} {
		if got := EventType(message); got != want {
			t.Errorf("%q has the type %q, want %q", message, got, want)
		}
	}
}
