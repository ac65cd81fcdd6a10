//go:build integration

package lab

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// The notify script of a planned session waits while the file "hang" exists, and fails while the
// file "fail" exists.
const hangingScript = `#!/bin/sh
while [ -e %[1]s/hang ]; do sleep 0.05; done
test ! -e %[1]s/fail || exit 1
exec %[2]s "$@"
`

// plannedSession is a session with a probe, a drain time and all hooks.
func plannedSession(t *testing.T) *session {
	t.Helper()
	binary := vipdOf(t)
	s := bareSession(t)
	for _, h := range s.Hosts {
		cfg := VipdConfig{Binary: binary, Detect: detect, RestartDelay: 100 * time.Millisecond}
		apache, err := h.InstallApache()
		if err != nil {
			t.Fatal(err)
		}
		for name, script := range map[string]string{
			"hanging.sh": fmt.Sprintf(hangingScript, h.Dir, apache),
			"prepare.sh": fmt.Sprintf("#!/bin/sh\necho \"$3\" >>%s/prepare.log\n", h.Dir),
			"fence.sh":   fmt.Sprintf("#!/bin/sh\necho \"$3 $VIPD_OLD_HOLDER $VIPD_OLD_ADDRESS\" >>%s/fence.log\n", h.Dir),
		} {
			path, err := h.WriteFile(name, script, 0o755)
			if err != nil {
				t.Fatal(err)
			}
			switch name {
			case "hanging.sh":
				cfg.Notify = path
			case "prepare.sh":
				cfg.Prepare = path
			case "fence.sh":
				cfg.Fence = path
			}
		}
		if cfg.Check, err = h.InstallCheck(); err != nil {
			t.Fatal(err)
		}
		cfg.More = fmt.Sprintf("drain_time: 1s\nprobe: {listen: %s:7610, wait_for_hook: true}", h.Address)
		s.starts(t, h, func() (*Daemon, error) { return h.StartVipd(cfg) })
	}
	return s
}

// starts notes a daemon, see started.
func (s *session) starts(t *testing.T, h *Host, start func() (*Daemon, error)) {
	t.Helper()
	s.daemons[h] = started(t, h, start)
}

// Each part has a cluster of its own, so that a failure in one does not spread.
func TestPlannedMoves(t *testing.T) {
	t.Parallel()
	for name, part := range map[string]func(*session, *testing.T){
		"in order":          (*session).movesInOrder,
		"pause":             (*session).pauses,
		"freeze":            (*session).freezes,
		"SIGTERM again":     (*session).hurries,
		"fence":             (*session).fences,
		"scripts that fail": (*session).tellsOfFailedScripts,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := plannedSession(t)
			if err := s.FormCluster(t.Context()); err != nil {
				t.Fatal(err)
			}
			part(s, t)
			if all := s.prober.Timeline(0); all.Overlap() != 0 {
				t.Errorf("two hosts answered for %v: %v", all.Overlap(), all.Overlaps())
			}
		})
	}
}

// probed returns the answer of vipd's probe on a host.
func (s *session) probed(t *testing.T, h *Host) string {
	t.Helper()
	says, err := get(t.Context(), s.Balancer.httpClient(long, nil), h.Address.String()+":7610")
	if err != nil {
		return err.Error()
	}
	return says
}

func (s *session) movesInOrder(t *testing.T) {
	holder := s.whole(t)
	heir := s.Others(holder)[0]
	if got := s.probed(t, holder); got != "holder" {
		t.Errorf("the probe of the holder says %q", got)
	}
	if got := s.probed(t, heir); !strings.Contains(got, "503") {
		t.Errorf("the probe of another says %q", got)
	}
	var conn net.Conn
	err := s.Client.ns.within(func() (err error) {
		conn, err = net.DialTimeout("tcp", s.Floating.String()+":80", long)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Write([]byte("GET / HTTP/1.1\r\nHost: vip\r\n\r\n")); err != nil {
		t.Fatal(err)
	}
	_ = conn.SetReadDeadline(time.Now().Add(long))
	if _, err := conn.Read(make([]byte, 4096)); err != nil {
		t.Fatal(err)
	}

	hang, err := holder.WriteFile("hang", "", 0o644)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = unix.Unlink(hang) }()
	moved := make(chan string, 1)
	go func() {
		r, err := heir.Vipd(context.WithoutCancel(t.Context()), "transfer", heir.Name)
		moved <- fmt.Sprint(r.Stdout, r.Stderr, err)
	}()
	// During the drain time the probe says no, and the address still answers.
	err = WaitFor(long, func() (bool, error) { return strings.Contains(s.probed(t, holder), "503"), nil })
	if err != nil {
		t.Fatal("the probe of the old holder never said no")
	}
	prepared, err := heir.readFile("prepare.log")
	if err != nil || !strings.HasSuffix(prepared, "PREPARE\n") {
		t.Errorf("it drains before the heir is prepared: %q, %v", prepared, err)
	}
	s.servesWhileStopping(t, holder, hang)
	if got := <-moved; !strings.Contains(got, holder.Name+" → "+heir.Name) {
		t.Fatalf("transfer: %s", got)
	}
	if got := s.whole(t); got != heir {
		t.Errorf("%s holds", got)
	}
	if got := s.probed(t, heir); got != "holder" {
		t.Errorf("the probe of the new holder says %q", got)
	}
	if stopped := notified(t, holder); stopped[len(stopped)-1].State != "BACKUP" {
		t.Errorf("the old holder was told %v", stopped)
	}
	_ = conn.SetReadDeadline(time.Now().Add(long))
	if _, err := conn.Read(make([]byte, 1)); err == nil || strings.Contains(err.Error(), "timeout") {
		t.Errorf("a client that was connected has learnt nothing of the move: %v", err)
	}
}

// servesWhileStopping waits until the holder is stopping its service, which hangs. It checks that
// the address still answers, and lets the service stop.
func (s *session) servesWhileStopping(t *testing.T, holder *Host, hang string) {
	t.Helper()
	stopping := func() (bool, error) {
		return strings.Contains(s.daemons[holder].Log(), `{"state": "BACKUP", "previous": "MASTER"`), nil
	}
	if err := WaitFor(long, stopping); err != nil {
		t.Fatal("the service of the old holder is not stopped")
	}
	ctx, cancel := context.WithTimeout(t.Context(), long)
	defer cancel()
	if _, err := s.prober.Settled(ctx, 50*time.Millisecond, func(h *Host) bool { return h == holder }); err != nil {
		t.Errorf("the address has gone before the service was stopped: %v", err)
	}
	if err := unix.Unlink(hang); err != nil {
		t.Fatal(err)
	}
}

func (s *session) pauses(t *testing.T) {
	var paused *Host
	said := ""
	heir := s.moves(t, func(holder *Host) error {
		paused = holder
		said = s.types(t, holder, 0, "transfer", "--dry-run")
		s.types(t, s.Others(holder)[0], 0, "pause", holder.Name)
		return nil
	})
	if want := fmt.Sprintf("%s would hand over to %s", paused.Name, heir.Name); said != want {
		t.Errorf("the dry run said %q, want %q", said, want)
	}
	if err := s.daemons[paused].Restart(); err != nil {
		t.Fatal(err)
	}
	s.whole(t)
	if got := s.types(t, paused, 0, "status"); !strings.Contains(got, "THIS HOST IS PAUSED") {
		t.Errorf("the pause has not outlived a restart:\n%s", got)
	}
	leader := s.whole(t)
	s.types(t, leader, 1, "transfer", paused.Name)
	for _, h := range s.Others(paused) {
		if h != leader {
			s.moves(t, func(holder *Host) error { s.types(t, holder, 0, "transfer", "--no-drain"); return nil })
			if got := s.whole(t); got != h {
				t.Errorf("the best eligible member is %s, and not %s, which is not paused", got, h)
			}
		}
	}
	s.types(t, s.Others(paused)[0], 0, "resume", paused.Name)
	s.whole(t)
}

func (s *session) freezes(t *testing.T) {
	holder := s.whole(t)
	s.types(t, s.Others(holder)[0], 0, "freeze")
	if r, err := holder.Vipd(t.Context(), "transfer"); err != nil || r.Code != 1 || !strings.Contains(r.Stderr, "vipd thaw") {
		t.Errorf("transfer in a frozen cluster: %+v, %v", r, err)
	}
	if err := holder.Sicken(); err != nil {
		t.Fatal(err)
	}
	err := WaitFor(long, func() (bool, error) {
		return strings.Contains(s.types(t, holder, 0, "status"), "UNHEALTHY"), nil
	})
	if err != nil {
		t.Fatal("the check does not fail")
	}
	s.stays(t, holder)
	if got := s.whole(t); got != holder {
		t.Errorf("%s holds, though the cluster is frozen", got)
	}
	s.moves(t, func(holder *Host) error { return holder.Crash() })
	if err := holder.Heal(); err != nil {
		t.Fatal(err)
	}
	if err := holder.Cure(); err != nil {
		t.Fatal(err)
	}
	s.types(t, s.whole(t), 0, "thaw")
}

// The service hangs while it is stopped. The second SIGTERM leaves out the warm-up and the drain
// time. The third SIGTERM does not wait for the service.
func (s *session) hurries(t *testing.T) {
	holder := s.whole(t)
	path, err := holder.WriteFile("hang", "", 0o644)
	if err != nil {
		t.Fatal(err)
	}
	d := s.daemons[holder]
	pid, before := d.PID(), len(d.Log())
	says := func(words string) error {
		return WaitFor(long, func() (bool, error) { return strings.Contains(d.Log()[before:], words), nil })
	}
	s.moves(t, func(*Host) error {
		return errors.Join(
			d.Signal(unix.SIGTERM), says(`{"state": "STOP"`),
			d.Signal(unix.SIGTERM), says("received another stop signal"), d.Signal(unix.SIGTERM),
		)
	})
	if err := unix.Unlink(path); err != nil {
		t.Fatal(err)
	}
	s.whole(t)
	if d.PID() == pid {
		t.Error("the daemon that was told to stop still runs")
	}
}

// The new holder fences a lost holder.
func (s *session) fences(t *testing.T) {
	var lost *Host
	heir := s.moves(t, func(holder *Host) error { lost = holder; return holder.Crash() })
	if err := lost.Heal(); err != nil {
		t.Fatal(err)
	}
	s.whole(t)
	log, err := heir.readFile("fence.log")
	if err != nil {
		t.Fatal(err)
	}
	want := fmt.Sprintf("FENCE %s %s", lost.Name, lost.Address)
	if lines := strings.Split(strings.TrimSpace(log), "\n"); lines[len(lines)-1] != want {
		t.Errorf("fenced %q, want %q", lines, want)
	}
}

// The operator who asks for a transfer is told if the service was not stopped, or not started.
func (s *session) tellsOfFailedScripts(t *testing.T) {
	for _, fails := range []struct {
		on   func(holder, heir *Host) *Host
		want string
	}{
		{func(holder, _ *Host) *Host { return holder }, "%[2]s holds now, but %[1]s has failed to stop the service: exit status 1"},
		{func(_, heir *Host) *Host { return heir }, "holds now, and not %[2]s: %[2]s handed over: the MASTER hook failed: exit status 1"},
	} {
		holder := s.whole(t)
		heir := s.Others(holder)[0]
		path, err := fails.on(holder, heir).WriteFile("fail", "", 0o644)
		if err != nil {
			t.Fatal(err)
		}
		r, err := s.Others(holder)[1].Vipd(t.Context(), "transfer", heir.Name)
		if want := fmt.Sprintf(fails.want, holder, heir); err != nil || r.Code != 1 || !strings.Contains(r.Stderr, want) {
			t.Errorf("transfer: %+v, %v; want %s", r, err, want)
		}
		if err := unix.Unlink(path); err != nil {
			t.Fatal(err)
		}
	}
}

// Two hosts and a witness survive the loss of either host.
func TestAWitnessKeepsTwoHostsGoing(t *testing.T) {
	t.Parallel()
	binary := vipdOf(t)
	s := bareSession(t)
	witness := s.Host("vm2")
	for _, h := range s.Hosts {
		if h == witness {
			s.starts(t, h, func() (*Daemon, error) {
				return h.StartWitness(VipdConfig{Binary: binary, Detect: detect, RestartDelay: 100 * time.Millisecond})
			})
			continue
		}
		s.install(t, h, VipdConfig{Binary: binary, Detect: detect, Node: "priority: 120"})
	}
	if err := s.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.whole(t)
	err := WaitFor(long, func() (bool, error) { // until all members have reported
		return strings.Contains(s.types(t, witness, 0, "status"), "all is well"), nil
	})
	if err != nil {
		t.Errorf("something is wrong in the eyes of the witness:\n%s", s.types(t, witness, 0, "status"))
	}
	s.types(t, witness, 2, "transfer", "vm9")
	s.types(t, witness, 2, "remove", "vm9")
	if got := s.types(t, witness, 0, "simulate", "--lose", s.whole(t).Name); !strings.Contains(got, " would take over from ") {
		t.Errorf("simulate: %s", got)
	}
	for range 2 {
		var lost *Host
		heir := s.moves(t, func(holder *Host) error { lost = holder; return holder.Crash() })
		if heir == witness || slices.Contains([]*Host{heir}, lost) {
			t.Fatalf("%s holds", heir)
		}
		if err := lost.Heal(); err != nil {
			t.Fatal(err)
		}
		s.whole(t)
	}
	s.types(t, witness, 1, "transfer", witness.Name)
	if all := s.prober.Timeline(0); all.Overlap() != 0 {
		t.Errorf("two hosts answered for %v: %v", all.Overlap(), all.Overlaps())
	}
}
