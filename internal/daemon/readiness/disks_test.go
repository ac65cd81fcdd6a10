package readiness

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
)

// warningsOfDisks returns what vm1, the holder among three hosts, warns of if they report those parts.
func warningsOfDisks(parts map[string]hostreport.Part) []diag.Diagnostic {
	s := cluster.Status{ID: "vm1", Member: true, Needed: 2, Detect: 500 * time.Millisecond}
	k := Knowledge{Reports: make(map[string]hostreport.Report)}
	for _, name := range []string{"vm1", "vm2", "vm3"} {
		m := cluster.Member{ID: name, Name: name, Able: !parts[name].DiskHangs, Healthy: !parts[name].DiskHangs}
		s.Members = append(s.Members, cluster.MemberStatus{Member: m, Voter: true})
		k.Reports[name] = hostreport.Report{Groups: map[string]hostreport.Part{"": parts[name]}}
	}
	s.Leader = s.Members[0].Member
	return Assess(s, "", k).Warnings
}

func TestLogIsStalledOnlyWithoutTheLeaderOrAQuorum(t *testing.T) {
	for hung, want := range map[string]bool{"": false, "vm2": false, "vm1": true, "vm2 vm3": true, "vm1 vm2 vm3": true} {
		parts := make(map[string]hostreport.Part)
		for name := range strings.FieldsSeq(hung) {
			parts[name] = hostreport.Part{DiskHangs: true}
		}
		if got := diag.Has(warningsOfDisks(parts), diag.CodeLogStalled); got != want {
			t.Errorf("the disks of [%s] hang, and the log is called stalled: %t", hung, got)
		}
	}
}

func TestSlowDiskWarningSaysWhatAFailoverWouldTake(t *testing.T) {
	got := warningsOfDisks(map[string]hostreport.Part{"vm2": {WriteTime: 200 * time.Millisecond}, "vm3": {WriteTime: 600 * time.Millisecond}})
	want := []diag.Diagnostic{diag.DiskSlow("vm3", 600*time.Millisecond, 2900*time.Millisecond)}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
