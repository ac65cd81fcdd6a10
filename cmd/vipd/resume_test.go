package main

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/internal/control"
)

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
	var resumed []string
	socket := fakeDaemon(t, "{}", func(body string) error {
		var target control.Target
		err := json.Unmarshal([]byte(body), &target)
		resumed = append(resumed, target.Node)
		return err
	})
	lines, err := endBackoffs(t.Context(), control.NewClient(socket, "vipd"), s)
	if err != nil || !slices.Equal(resumed, []string{"vm2", "vm1", "vm3"}) {
		t.Errorf("it resumes %q: %v", resumed, err)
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
