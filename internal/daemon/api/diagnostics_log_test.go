package api

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/vipd/vipd/internal/diag"
)

func TestDiagnosticIsLoggedOnceWhenRaisedAndOnceWhenCleared(t *testing.T) {
	core, logs := observer.New(zap.InfoLevel)
	lost, reworded := diag.MemberUnhealthy("vm2", "web fails"), diag.MemberUnhealthy("vm2", "db fails")
	var before []groupDiagnostic
	for _, now := range [][]groupDiagnostic{
		{{Diagnostic: lost, group: "web"}, {Diagnostic: lost, group: "db"}},
		{{Diagnostic: reworded, group: "web"}, {Diagnostic: lost, group: "db"}},
		{{Diagnostic: lost, group: "db"}, {Diagnostic: diag.NoLeader(), group: "db"}},
	} {
		logChanges(zap.New(core), before, now)
		before = now
	}
	var got []string
	for _, e := range logs.All() {
		got = append(got, fmt.Sprint(e.Level, " ", e.Message, " ", e.ContextMap()["code"], " ", e.ContextMap()["groups"]))
	}
	want := []string{
		"warn diagnostic raised member_unhealthy [web db]",
		"info diagnostic cleared member_unhealthy [web]",
		"error diagnostic raised no_leader [db]",
		"error the status is critical no_leader [db]",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestMissingLeaderIsAnErrorOnlyIfItLasts(t *testing.T) {
	for lasted, want := range map[time.Duration]diag.Severity{time.Second: diag.Warning, transitionTime: diag.NoLeader().Severity} {
		before := []groupDiagnostic{{Diagnostic: diag.NoLeader(), since: time.Now().Add(-lasted)}}
		now := []groupDiagnostic{{Diagnostic: diag.NoLeader()}}
		softenTransitions(before, now)
		if now[0].Severity != want {
			t.Errorf("after %s: %v, want %v", lasted, now[0].Severity, want)
		}
	}
}
