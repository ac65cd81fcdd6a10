package main

import (
	"testing"

	"github.com/vipd/vipd/internal/control"
)

func TestASwitchoverThatPreemptionWillUndoIsRecognized(t *testing.T) {
	for name, test := range map[string]struct {
		change func(c *control.Cluster)
		want   string
	}{
		"the highest priority wins": {func(*control.Cluster) {}, "vm1"},
		"it does not preempt":       {func(c *control.Cluster) { c.Members[0].Preempt = false }, "vm2"},
		"it is paused":              {func(c *control.Cluster) { c.Members[0].Able = false }, "vm2"},
		"it is unhealthy":           {func(c *control.Cluster) { c.Members[0].Healthy = false }, "vm2"},
		"its service has failed":    {func(c *control.Cluster) { c.Members[0].ServiceFailed = true }, "vm2"},
		"the priorities are equal":  {func(c *control.Cluster) { c.Members[2].Priority = 150 }, ""},
		"the cluster is frozen":     {func(c *control.Cluster) { c.Frozen = new(control.Frozen) }, ""},
		"the holder is unknown":     {func(c *control.Cluster) { c.Members = c.Members[:2] }, ""},
	} {
		member := func(name string, priority int) control.Member {
			return control.Member{Name: name, Priority: priority, Preempt: true, Able: true, Healthy: true}
		}
		c := control.Cluster{Members: []control.Member{member("vm1", 150), member("vm2", 120), member("vm3", 100)}}
		test.change(&c)
		if got := preemptor(c, "vm3"); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
