//go:build integration

package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/test/testkit"
)

// The check asks Apache at the floating address, which only the holder can do.
func TestAHolderCheckMovesTheAddressAwayFromADeadApache(t *testing.T) {
	t.Parallel()
	binary, s := vipdOf(t), bareSession(t)
	for _, h := range s.Hosts {
		notify, err := h.InstallApache()
		if err != nil {
			t.Fatal(err)
		}
		script, err := h.WriteFile("check.sh",
			fmt.Sprintf("#!/bin/sh\necho \"$VIPD_CHECK $VIPD_STATE $VIPD_LEADER $VIPD_ADDRESSES $VIPD_INTERFACE\" >>%s/check.log\n",
				h.Dir),
			0o755)
		if err != nil {
			t.Fatal(err)
		}
		checks := fmt.Sprintf(`checks:
  - {name: web, when: holder, http: {url: "http://%s/"}, interval: 200ms, timeout: 10s, fall: 2, start_period: 2s}
  - {name: env, script: %s, interval: 200ms, timeout: 30s}`, s.Floating, script)
		s.starts(t, h, func() (*Daemon, error) {
			return h.StartVipd(VipdConfig{Binary: binary, Detect: detect, Notify: notify, More: checks})
		})
	}
	if err := s.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	first := s.whole(t)
	s.everyPluginSays(t, 0, "all is well")
	standby := s.Others(first)[0]
	if text := s.types(t, standby, 0, "status"); !strings.Contains(text, "web: runs on the holder only") {
		t.Errorf("on a standby:\n%s", text)
	}
	for h, state := range map[*Host]string{first: "MASTER", standby: "BACKUP"} {
		want := fmt.Sprintf("env %s %s %s eth0\n", state, first, s.Floating)
		if got := testkit.Read(t, filepath.Join(h.Dir, "check.log")); !strings.Contains(got, want) {
			t.Errorf("the script on %s was never told %q:\n%s", h, want, got)
		}
	}

	s.moves(t, (*Host).KillApache)
	s.everyPluginSays(t, 1, "the service check failed: web")
	if text := s.types(t, first, 0, "status"); !strings.Contains(text, "back-off until") {
		t.Errorf("on the failed host:\n%s", text)
	}
	s.types(t, first, 0, "resume")
	s.everyPluginSays(t, 0, "all is well")

	rename := func(from, to string) {
		for _, h := range s.Hosts {
			if err := os.Rename(filepath.Join(h.Dir, from), filepath.Join(h.Dir, to)); err != nil {
				t.Fatal(err)
			}
		}
	}
	rename("www/index.html", "gone.html")
	testkit.Eventually(t, "each host has failed", func() bool {
		return !slices.ContainsFunc(s.Hosts, func(h *Host) bool {
			status, err := h.Status(t.Context())
			return err != nil || status.Node.Backoff == nil
		})
	})
	s.everyPluginSays(t, 2, "THE SERVICE IS DOWN")
	rename("gone.html", "www/index.html")
	s.everyPluginSays(t, 0, "all is well") // the cause was a common one, so the other hosts forget their failures
	if all := s.prober.Timeline(0); all.Overlap() != 0 {
		t.Errorf("two hosts answered for %v: %v", all.Overlap(), all.Overlaps())
	}
}

// everyPluginSays waits until `vipd status --check` ends with a code on each host, and prints a text.
func (s *session) everyPluginSays(t *testing.T, code int, text string) {
	t.Helper()
	for _, h := range s.Hosts {
		for end := time.Now().Add(long); ; time.Sleep(100 * time.Millisecond) {
			r, err := h.Vipd(t.Context(), "status", "--check")
			if err == nil && r.Code == code && strings.Contains(r.Stdout, text) {
				break
			}
			if time.Now().After(end) {
				t.Fatalf("%s: %v, exit code %d, want %d with %q\n%s", h, err, r.Code, code, text, r.Stdout)
			}
		}
	}
}
