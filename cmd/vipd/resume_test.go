package main

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/internal/control"
)

type resumingDaemon struct {
	control.Daemon
	resumed []string
}

func (d *resumingDaemon) Resume(_ context.Context, t control.Target) error {
	d.resumed = append(d.resumed, t.Node)
	return nil
}

func TestResumeAllSaysWhatItDoesToEachHost(t *testing.T) {
	near, far := new(control.Millis(0)), new(control.Millis(time.Minute))
	s := control.Status{Cluster: control.Cluster{Detect: control.Millis(time.Second), Members: []control.Member{
		{Name: "vm1", Contact: near, ServiceFailed: true},
		{Name: "vm2", Contact: near, Healthy: true, Leader: true},
		{Name: "vm3", Contact: near, Reason: "the disk is full"},
		{Name: "vm4", Contact: near, Paused: true},
		{Name: "vm5", Contact: far},
		{Name: "vm6", Contact: far, Stopped: true},
		{Name: "vm7", Contact: near, Witness: true},
	}}}
	d := new(resumingDaemon)
	lines, err := endBackoffs(t.Context(), d, s)
	if err != nil || !slices.Equal(d.resumed, []string{"vm2", "vm1", "vm3"}) {
		t.Errorf("it resumes %q: %v", d.resumed, err)
	}
	if diff := cmp.Diff([]string{
		"vm2 was in no back-off",
		"vm1 may try again: its service had failed, which no longer counts against it",
		"vm3 is in no back-off now; it was unhealthy: the disk is full",
		"vm4 stays paused; vipd resume vm4 ends that",
		"vm5 was skipped: it is not known to be reachable",
		"vm6 was skipped: vipd is stopped there",
	}, lines); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
