//go:build integration

package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
)

// TestHostsThatNobodyTypesOn has hosts as an image makes them: each has the list of all hosts and
// the secret.
func TestHostsThatNobodyTypesOn(t *testing.T) {
	t.Parallel()
	s := &session{Lab: newTestLab(t, Config{}), daemons: map[*Host]*Daemon{}}
	s.prober = startProber(t, s.Lab)
	binary := vipdOf(t)
	for _, i := range []int{2, 0, 1} {
		h := s.Hosts[i]
		s.starts(t, h, func() (*Daemon, error) { return h.StartVipd(s.imaged(t, h, binary)) })
		time.Sleep(300 * time.Millisecond)
	}
	before := allVote(t, s.Lab)

	lost := s.Hosts[0] // this host would found a cluster, if there were none
	if err := s.daemons[lost].Stop(); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(filepath.Join(lost.Dir, "vipd")); err != nil {
		t.Fatal(err)
	}
	if err := s.daemons[lost].Restart(); err != nil {
		t.Fatal(err)
	}
	after := allVote(t, s.Lab)
	if after.Cluster.ID != before.Cluster.ID {
		t.Errorf("the cluster was %s and is %s", before.Cluster.ID, after.Cluster.ID)
	}
	for _, m := range after.Cluster.Members {
		if m.ID == before.Node.ID {
			t.Errorf("the wiped host is still a member as what it was before, %s", m.ID)
		}
	}
	if overlap := s.prober.Timeline(0).Overlap(); overlap != 0 {
		t.Errorf("two hosts answered for %v", overlap)
	}
}

// imaged returns the configuration of a host with cluster.expect.
func (s *session) imaged(t *testing.T, h *Host, binary string) VipdConfig {
	t.Helper()
	secret, err := h.WriteFile("secret", strings.Repeat("0123456789abcdef", 2)+"\n", 0o600)
	if err != nil {
		t.Fatal(err)
	}
	var addresses []string
	for _, other := range s.Hosts {
		addresses = append(addresses, other.Address.String())
	}
	more := fmt.Sprintf("cluster:\n  expect: [%s]\n  secret_file: %s", strings.Join(addresses, ", "), secret)
	return VipdConfig{Binary: binary, Detect: detect, More: more, RestartDelay: 100 * time.Millisecond}
}

// shownLogs has the paths of the logs that [started] has dealt with. All daemons of a host append to one file.
var shownLogs sync.Map

// started returns the daemon that start has started on h, and shows its log if the test fails.
func started(t *testing.T, h *Host, start func() (*Daemon, error)) *Daemon {
	t.Helper()
	d, err := start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if _, shown := shownLogs.LoadOrStore(d.LogFile(), true); t.Failed() && !shown {
			t.Logf("log of vipd on %s:\n%s", h, d.Log())
		}
	})
	return d
}

// allVote waits until all hosts are in one cluster and have their votes, and a host holds. It
// returns the status of the first host. args are further arguments of `vipd status`.
func allVote(t *testing.T, l *Lab, args ...string) control.Status {
	t.Helper()
	var status control.Status
	var last error
	err := WaitFor(long, func() (bool, error) {
		status, last = l.Hosts[0].Status(t.Context(), args...)
		return last == nil && status.Holder != nil && voters(status) == len(l.Hosts), nil
	})
	if err != nil {
		t.Fatalf("waiting for the hosts to form a cluster: %v; the last status: %+v, %v", err, status, last)
	}
	return status
}

func voters(s control.Status) (n int) {
	for _, m := range s.Cluster.Members {
		if m.Voter && m.Healthy {
			n++
		}
	}
	return n
}

// The owner's silence may be the gap of its failover.
func TestABootstrapThatHasSeenAnOwnerWaits(t *testing.T) {
	t.Parallel()
	s := &session{Lab: newTestLab(t, Config{}), daemons: map[*Host]*Daemon{}}
	owner, creator, floating := s.Client, s.Hosts[0], s.Floating.String()+"/32 dev eth0"
	if err := owner.IP("addr add " + floating); err != nil {
		t.Fatal(err)
	}
	for _, h := range s.Hosts {
		s.starts(t, h, func() (*Daemon, error) { return h.StartVipd(s.imaged(t, h, vipdOf(t))) })
	}
	awaitLog := func(text string) {
		t.Helper()
		if err := WaitFor(long, func() (bool, error) { return strings.Contains(s.daemons[creator].Log(), text), nil }); err != nil {
			t.Fatalf("the log lacks %q:\n%s", text, s.daemons[creator].Log())
		}
	}
	awaitLog("another host already has the VIP")
	if err := owner.IP("addr del " + floating); err != nil {
		t.Fatal(err)
	}
	awaitLog("may be in a failover")
	if err := errors.Join(s.daemons[creator].Stop(), s.daemons[creator].Restart()); err != nil { // as the hint says
		t.Fatal(err)
	}
	allVote(t, s.Lab)
}
