package events

import (
	"os"
	"strings"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

// The list is checked against the source of hashicorp/raft by the tests of package raftlog.
func TestRaftLogsTheStartOfAnElection(t *testing.T) {
	messages, err := os.ReadFile("../../election/raftio/testdata/messages.txt")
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
	if got := TypeOf("any other words", entry.Context); got != LeaseLost {
		t.Errorf("the entry has the type %q", got)
	}
	if entry.Message != "lease lost" || len(entry.ContextMap()) != 1 {
		t.Errorf("logged %q with %v", entry.Message, entry.ContextMap())
	}
}
