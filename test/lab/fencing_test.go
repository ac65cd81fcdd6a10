//go:build integration

package lab

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/test/testkit"
)

// awaitStatus waits until the status of a host, as JSON without white space, has all the texts.
func awaitStatus(t *testing.T, h *Host, texts ...string) {
	t.Helper()
	var r Result
	if err := WaitFor(2*long, func() (_ bool, err error) {
		r, err = h.Vipd(t.Context(), "status", "-o", "json")
		got := strings.Join(strings.Fields(r.Stdout), "")
		for _, text := range texts {
			if !strings.Contains(got, strings.ReplaceAll(text, " ", "")) {
				return false, err
			}
		}
		return true, err
	}); err != nil {
		t.Fatalf("%s: %v: the status lacks one of %q:\n%s", h, err, texts, r.Stdout)
	}
}

const failoverReady = `"failover":{"state":"ready"`

func TestFencingWithFenceDummy(t *testing.T) {
	t.Parallel()
	binary := vipdOf(t)
	l := newTestLab(t, Config{})
	power, targets := make(map[*Host]string), ""
	for _, h := range l.Hosts[:2] { // the third is a witness, and needs no target
		file, err := h.WriteFile("power", "on", 0o600)
		if err != nil {
			t.Fatal(err)
		}
		power[h], targets = file, targets+fmt.Sprintf("%s: {status-file: %s}, ", h.Name, file)
	}
	cfg := VipdConfig{Binary: binary, Detect: detect, More: "fencing: {agent: fence_dummy, params: {type: file}, targets: {" + targets + "}}"}
	for _, start := range []func(VipdConfig) (*Daemon, error){l.Hosts[0].StartVipd, l.Hosts[1].StartVipd, l.Hosts[2].StartWitness} {
		if _, err := start(cfg); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	awaitStatus(t, l.Hosts[2], failoverReady)
	holder, err := l.Agreed(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	successor := l.Others(holder)[0]
	file := filepath.Join(holder.Dir, "vipd.yaml")
	if _, err := holder.WriteFile("vipd.yaml", strings.Replace(testkit.Read(t, file), successor.Name+": {", "vm9: {", 1), 0o644); err != nil {
		t.Fatal(err)
	}
	if r, err := holder.Vipd(t.Context(), "reload", "--dry-run"); err != nil ||
		!strings.Contains(r.Stdout+r.Stderr, "cannot fence "+successor.Name) ||
		strings.Contains(r.Stdout+r.Stderr, "fence vm3") {
		t.Errorf("without the target of %s: %+v, %v", successor, r, err)
	}
	prober := startProber(t, l)
	if err := holder.Crash(); err != nil {
		t.Fatal(err)
	}
	if err := WaitFor(long, func() (bool, error) { return prober.Answering() == successor, nil }); err != nil {
		t.Fatalf("%s does not take over: %v", successor, err)
	}
	if old, next := testkit.Read(t, power[holder]), testkit.Read(t, power[successor]); old != "off" || next != "on" {
		t.Errorf("the old holder is %s, and its successor %s", old, next)
	}
}

// TestServicesAndFencingAtTheDefaultDetect is not parallel, since other labs could cost a lease that is this short.
func TestServicesAndFencingAtTheDefaultDetect(t *testing.T) {
	const keys = `services: [data, app]
fencing: {agent: fence_dummy, params: {type: file}, targets: {vm1: {status-file: /out/vm1}, vm2: {status-file: /out/vm2}}}
`
	s := newSiteOf(t, vipdOf(t), 500*time.Millisecond, keys, map[string]string{
		"out/vm1": "on", "out/vm2": "on",
		"etc/systemd/system/data.service": tracedUnit("ExecStartPre=sh -c 'echo power $$(cat /out/vm1) $$(cat /out/vm2) >>/out/trace'\n"),
	})
	s.traces(s.vm1, "power on on", "start data", "start app")
	s.run(s.vm1, "vipd transfer vm2")
	s.traces(s.vm1, "stop app", "stop data")
	s.traces(s.vm2, "power on on", "start data", "start app")

	s.eventually(s.vm1, "vipd status --check")
	if err := s.vm2.Host.PullCable(); err != nil {
		t.Fatal(err)
	}
	s.traces(s.vm1, "power on off", "start data", "start app")
	s.holds(s.vm1)
	if seen := s.prober.Timeline(0); seen.Overlap() != 0 {
		t.Errorf("two hosts answered: %v", seen.Overlaps())
	}
}
