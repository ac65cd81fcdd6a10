package event

import (
	"os"
	"strings"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

// Peers of released versions and saved events use these texts.
func TestReleasedMessagesAreRecognized(t *testing.T) {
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
		if got := OfUntyped(message); got != want {
			t.Errorf("%q has the type %q, want %q", message, got, want)
		}
	}
}

// The list is checked against the source of hashicorp/raft by the tests of package raftlog.
func TestRaftLogsTheStartOfAnElection(t *testing.T) {
	messages, err := os.ReadFile("../../election/raftlog/testdata/messages.txt")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(messages), "  "+strings.TrimPrefix(ElectionStarted.Message(), "raft: ")+"\n") {
		t.Errorf("hashicorp/raft does not log %q", ElectionStarted)
	}
}

func TestTypeIsIndependentOfMessage(t *testing.T) {
	core, logs := observer.New(zap.InfoLevel)
	LeaseLost.Warn(zap.New(core), zap.Int("term", 3))
	entry := logs.All()[0]
	if got := Of("any other words", entry.Context); got != LeaseLost {
		t.Errorf("the entry has the type %q", got)
	}
	if entry.Message != "lease lost" || len(entry.ContextMap()) != 1 {
		t.Errorf("logged %q with %v", entry.Message, entry.ContextMap())
	}
}
