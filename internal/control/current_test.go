package control

import (
	"strings"
	"testing"
	"time"
)

func TestAFailingWeightedCheckIsAWarningOnTheHolderOnly(t *testing.T) {
	failing := []MemberCheck{{Name: "proxy", Weight: -50, Reason: "exit status 1"}}
	s := Status{Holder: &Holder{Name: "vm1"}, Cluster: Cluster{ID: "c", Members: []Member{{Name: "vm1", Checks: failing}, {Name: "vm2", Checks: failing}}}}
	got := strings.Join(s.Complete().Warnings, "\n")
	if !strings.Contains(got, "check proxy fails on the holder vm1") || strings.Count(got, "check proxy") != 1 {
		t.Error(got)
	}
}

func TestAHostThatCannotJoinSaysWhy(t *testing.T) {
	for _, members := range [][]Member{nil, {{Name: "vm1"}}} {
		s := Status{Cluster: Cluster{ID: "c", Members: members, Forming: "the name image is taken"}}
		if got := s.Complete().Warnings; !strings.Contains(got[0], "the name image is taken") {
			t.Error(got)
		}
	}
}

func TestMetricsExportNoStaleHealthAndNoBlindSpot(t *testing.T) {
	s := Scrape{Instance: "vipd", Node: Node{Uptime: Millis(5 * time.Minute)}, Cluster: Cluster{
		ID: "c", Detect: Millis(time.Second), Witness: &Witness{},
		Members: []Member{{Name: "dead", Healthy: true, Contact: new(Millis(time.Hour))}, {Name: "unknown", Healthy: true}},
	}}
	text := string(exposition([]Scrape{s}))
	for sample, want := range map[string]bool{
		`vipd_member_healthy{group="vipd",cluster="c",member="dead"} 0`:  true,
		`vipd_member_healthy{group="vipd",cluster="c",member="unknown"}`: false,
		`vipd_witness_silence_seconds{group="vipd",cluster="c"} 300`:     true,
	} {
		if strings.Contains(text, sample) != want {
			t.Errorf("has %s: %v, want %v", sample, !want, want)
		}
	}
}

func TestHintsNameTheirInstance(t *testing.T) {
	const text = "`vipd resume vm1`, `systemctl start vipd`, `journalctl -u vipd`, `timedatectl`"
	const want = "`vipd resume vm1 --config /etc/vipd/db.yaml`, `systemctl start vipd@db`, `journalctl -u vipd@db`, `timedatectl`"
	if got := forInstance(forInstance(text, "db"), "db"); got != want {
		t.Errorf("got %s", got)
	}
	if got := forInstance(text, "vipd"); got != text {
		t.Errorf("got %s", got)
	}
}
