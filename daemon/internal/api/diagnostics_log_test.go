package api

import (
	"fmt"
	"slices"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/vipd/vipd/internal/diag"
)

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
	want := []string{
		"warn diagnostic raised member_unhealthy [web db]",
		"info diagnostic cleared member_unhealthy [web]",
		"error diagnostic raised no_leader [db]",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
