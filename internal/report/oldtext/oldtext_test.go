package oldtext

import (
	"testing"

	"github.com/vipd/vipd/internal/report/event"
)

// Peers of released versions and saved events use these texts.
func TestReleasedMessagesAreRecognized(t *testing.T) {
	for want, message := range map[event.Type]string{
		event.LeaseGained:          "lease gained",
		event.LeaseRegained:        "lease regained: addresses and service go on",
		event.LeaseLost:            "lease lost",
		event.LeaseInGrace:         "lease lost: addresses and service wait behind the closed gate",
		event.LeaseReleased:        "lease given up",
		event.HolderChanged:        "holder changed",
		event.StateChanged:         "state changed",
		event.HookFailed:           "hook failed",
		event.PrepareHookFailed:    "prepare hook failed",
		event.CannotHold:           "this host can't hold the addresses",
		event.AddressConflict:      "ANOTHER HOST ANSWERS FOR THE ADDRESSES, and clients may reach either",
		event.Fencing:              "fencing a holder before",
		event.MemberJoined:         "member joined",
		event.MemberRemoved:        "member removed",
		event.SelfRemoved:          "this host was removed from the cluster",
		event.MemberSilent:         "member is silent",
		event.MemberStopped:        "member was stopped",
		event.MemberBack:           "member is back",
		event.WitnessNeeded:        "this host needs the vote of the witness",
		event.WitnessNotNeeded:     "the other hosts answer: this host needs the vote of the witness no more",
		event.StoreUnusable:        "this host can't use the store of the witness",
		event.StoreUsable:          "this host can use the store of the witness again",
		event.WitnessLost:          "the witness is lost",
		event.WitnessAwaited:       "this host waits for the vote of the witness",
		event.DiskHangs:            "a write to the data directory hangs; this host does not hold the addresses until it has come back",
		event.OperatorCommand:      "an operator gives an order",
		event.Started:              "vipd is running",
		event.ConfigurationChanged: "the configuration has changed",
		event.CheckChanged:         "check changed",
		event.SwitchoverStarted:    "handing over",
		event.Draining:             "draining",
		event.HookStarted:          "hook begins",
		event.HookFinished:         "hook finished",
		event.Voted:                "this host has voted",
		event.LateAcknowledgement:  "an acknowledgement came late",
		event.LateRenewal:          "the lease was renewed at the last moment",
		event.Stalled:              "this host did nothing for some time",
	} {
		if got := EventType(message); got != want {
			t.Errorf("%q has the type %q, want %q", message, got, want)
		}
	}
}
