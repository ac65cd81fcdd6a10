package daemon

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/internal/diag"
)

func TestInvalidFileIsReported(t *testing.T) {
	running := &config.Config{File: "/etc/vipd/vipd.yaml"}
	if d := pendingChanges(running, func() (*config.Config, error) { return nil, errors.New("not YAML") }); d == nil || d.Code != diag.CodeConfigInvalid {
		t.Errorf("an invalid file: %v", d)
	}
	if d := pendingChanges(running, func() (*config.Config, error) { return running, nil }); d != nil {
		t.Errorf("an unchanged file: %v", d)
	}
}

func TestDiagnosticIsLoggedOnceWhenRaisedAndOnceWhenCleared(t *testing.T) {
	core, logs := observer.New(zap.InfoLevel)
	lost, reworded := diag.MemberUnhealthy("vm2", "web fails"), diag.MemberUnhealthy("vm2", "db fails")
	var before []groupDiagnostic
	for _, now := range [][]groupDiagnostic{
		{{lost, "web"}, {lost, "db"}},
		{{reworded, "web"}, {lost, "db"}},
		{{lost, "db"}, {diag.NoLeader(), "db"}},
	} {
		logChanges(zap.New(core), before, now)
		before = now
	}
	var got []string
	for _, e := range logs.All() {
		got = append(got, fmt.Sprint(e.Level, " ", e.Message, " ", e.ContextMap()["code"], " ", e.ContextMap()["groups"]))
	}
	want := []string{"warn diagnostic raised member_unhealthy [web db]", "info diagnostic cleared member_unhealthy [web]", "error diagnostic raised no_leader [db]"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
