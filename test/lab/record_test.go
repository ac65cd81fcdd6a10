//go:build record

package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/view/explain"
)

// theatre is three hosts on which incidents are made.
type theatre struct {
	*Lab
	disks   map[*Host]*Disk
	daemons map[*Host]*Daemon
}

// TestRecordIncidents makes the incidents that the tests of internal/view/explain tell, and records what
// `vipd explain -o json` says of them. It is for a quiet machine:
//
//	go test -tags integration,record ./test/lab -run TestRecordIncidents
//	go test ./internal/view/explain -update
func TestRecordIncidents(t *testing.T) {
	s := openTheatre(t)
	file := func(h *Host, name string) string { return filepath.Join(h.Dir, name) }
	touch := func(h *Host, name string) error { return os.WriteFile(file(h, name), nil, 0o600) }
	remove := func(h *Host, name string) func() error { return func() error { return os.Remove(file(h, name)) } }
	nothing := func() error { return nil }
	for _, c := range []struct {
		name  string
		early bool // ask before it is repaired
		make  func(holder *Host) (repair func() error, err error)
	}{
		{"transfer", false, func(h *Host) (func() error, error) { _, err := h.orders(t.Context(), "transfer"); return nothing, err }},
		{"crash", true, func(h *Host) (func() error, error) { return h.Heal, h.Crash() }},
		{"killed", false, func(h *Host) (func() error, error) { return nothing, s.daemons[h].Signal(unix.SIGKILL) }},
		{"sigterm", false, func(h *Host) (func() error, error) { return nothing, s.daemons[h].Restart() }},
		{"check", false, func(h *Host) (func() error, error) { return remove(h, "sick"), touch(h, "sick") }},
		{"frozen", false, func(h *Host) (func() error, error) {
			return func() error { return s.daemons[h].Signal(unix.SIGCONT) }, s.daemons[h].Signal(unix.SIGSTOP)
		}},
		{"cut", false, func(h *Host) (func() error, error) { return h.Heal, h.CutPeers(Both) }},
		{"hook", true, func(h *Host) (func() error, error) {
			for _, other := range s.Others(h) {
				if err := touch(other, "hang"); err != nil {
					return nil, err
				}
			}
			return func() error {
				for _, other := range s.Others(h) {
					_ = os.Remove(file(other, "hang"))
				}
				return h.Heal()
			}, h.Crash()
		}},
		{"disk", false, func(h *Host) (func() error, error) {
			other := s.Others(h)[0]
			s.disks[h].Hang()
			return func() error { s.disks[h].Stop(); return remove(other, "sick")() }, touch(other, "sick")
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			holder, err := s.Agreed(ctx)
			if err != nil {
				t.Fatal(err)
			}
			Pause(ctx, 3*time.Second) // for the quarantine of a daemon that was restarted, and for calm disks
			began := time.Now()
			repair, err := c.make(holder)
			if err != nil {
				t.Fatal(err)
			}
			heir := s.heir(t, holder)
			Pause(ctx, 2*time.Second)
			if !c.early {
				if err := repair(); err != nil {
					t.Fatal(err)
				}
				Pause(ctx, 3*time.Second)
			}
			s.record(t, c.name, heir, began)
			if c.early {
				if err := repair(); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

func openTheatre(t *testing.T) *theatre {
	t.Helper()
	binary := vipdOf(t)
	s := &theatre{newTestLab(t, Config{}), map[*Host]*Disk{}, map[*Host]*Daemon{}}
	for _, h := range s.Hosts {
		cfg := VipdConfig{Binary: binary, RestartDelay: time.Second, More: "drain_time: 300ms\nprobe: {listen: " + h.Address.String() + ":761}"}
		var err error
		if s.disks[h], err = h.InstallDisk("vipd", 8); err != nil {
			t.Fatal(err)
		}
		if cfg.Check, err = h.WriteFile("check.sh",
			fmt.Sprintf("#!/bin/sh\n! test -e %s/sick || { echo 'no answer from the service'; exit 1; }\n", h.Dir),
			0o755); err != nil {
			t.Fatal(err)
		}
		if cfg.Notify, err = h.WriteFile("notify.sh", fmt.Sprintf("#!/bin/sh\nsleep 0.1\nwhile [ -e %s/hang ]; do sleep 0.05; done\n", h.Dir), 0o755); err != nil {
			t.Fatal(err)
		}
		if s.daemons[h], err = h.StartVipd(cfg); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	allVote(t, s.Lab)
	return s
}

// heir waits until another host leads.
func (s *theatre) heir(t *testing.T, holder *Host) *Host {
	t.Helper()
	var heir *Host
	err := WaitFor(long, func() (bool, error) {
		for _, h := range s.Others(holder) {
			if r, err := h.Vipd(t.Context(), "status", "-o", "json"); err == nil && r.Code == 0 {
				var status struct{ Node struct{ Name, State string } }
				if json.Unmarshal([]byte(r.Stdout), &status) == nil && status.Node.State == "MASTER" {
					heir = h
				}
			}
		}
		return heir != nil, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return heir
}

// record asks a host, and leaves out what was before the incident.
func (s *theatre) record(t *testing.T, name string, asked *Host, began time.Time) {
	t.Helper()
	text, err := asked.orders(t.Context(), "explain", "-o", "json")
	if err != nil {
		t.Fatal(err)
	}
	var incident explain.Incident
	if err := json.Unmarshal([]byte(text), &incident); err != nil {
		t.Fatal(err)
	}
	for i, m := range incident.Members {
		incident.Members[i].Events = slices.DeleteFunc(m.Events, func(e events.Event) bool { return e.Time.Before(began.Add(-time.Second)) })
	}
	out, err := json.MarshalIndent(incident, "", " ")
	if err == nil {
		err = os.WriteFile("../../internal/view/explain/testdata/"+name+".json", append(out, '\n'), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}
