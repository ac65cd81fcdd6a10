package view

import (
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
)

func TestFailoverNotesSayHowFarReadyIsProven(t *testing.T) {
	now := time.Date(2026, 12, 24, 12, 0, 0, 0, time.UTC)
	group := func(name string, run control.LastRun, waits ...control.FailoverWait) control.Status {
		return control.Status{
			Instance: "vipd", Group: name, Holder: &control.Holder{Name: "vm1"}, Services: []control.Unit{{Name: "app"}},
			Failover: &control.Failover{State: control.FailoverReady, Successor: "vm2", LastRun: &run, Waits: waits},
		}
	}
	never := control.LastRun{Never: true}
	turn := control.FailoverWait{Cause: control.WaitFenceTurn, Time: control.Millis(70 * time.Second)}
	onlyVIP := group("", control.LastRun{Ended: now.Add(-time.Hour)})
	onlyVIP.Services = nil
	notReady := group("", never, turn)
	notReady.Failover.State = control.FailoverNotReady
	for _, c := range []struct {
		status control.Status
		want   []string
	}{
		{group("db", never, turn), []string{
			"vm2 has never run the service in this cluster; `vipd transfer vm2 -g db` tries it",
			"if vm1 hangs, vm2 waits 70 s for its turn to fence it",
		}},
		{group("", control.LastRun{NotSince: now.AddDate(0, -1, 0)}), []string{
			"vm2 has not run the service since 2026-11-24 12:00, when the record begins; `vipd transfer vm2` tries it",
		}},
		{onlyVIP, []string{"vm2 last held the VIP at 11:00:00"}},
		{notReady, nil},
	} {
		if got := (View{Status: c.status, Now: now}).FailoverNotes(); !slices.Equal(got, c.want) {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}

	all := control.Status{Groups: []control.Status{group("db", never, turn), group("web", never)}}
	want := []string{
		"db, web: vm2 has never run the service in this cluster; `vipd transfer vm2 -g db` tries it",
		"db: if vm1 hangs, vm2 waits 70 s for its turn to fence it",
	}
	if got := (View{Status: all, Now: now}).GroupFailoverNotes(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
