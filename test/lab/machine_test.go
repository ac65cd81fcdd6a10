//go:build integration

package lab

import (
	"context"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// states returns the state letters of all processes on a host, from /proc/PID/stat, as "ST".
func states(t *testing.T, h *Host) string {
	t.Helper()
	pids, err := h.pids()
	if err != nil {
		t.Fatal(err)
	}
	letters := ""
	for _, pid := range pids {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)) // the process may just have ended
		if _, rest, ok := strings.Cut(string(text), ") "); ok {
			letters += rest[:1]
		}
	}
	return letters
}

func TestSignalAllReachesEveryProcessOfThatHostOnly(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{Hosts: 2})
	for _, h := range l.Hosts {
		_, err := h.StartService(Service{Name: "two", Start: []string{"/bin/sh", "-c", "setsid sleep 1000 & sleep 1000; true"}})
		if err != nil {
			t.Fatal(err)
		}
	}
	expect := func(first, second string) {
		t.Helper()
		var got [2]string
		err := WaitFor(long, func() (bool, error) {
			got = [2]string{states(t, l.Hosts[0]), states(t, l.Hosts[1])}
			return got == [2]string{first, second}, nil
		})
		if err != nil {
			t.Fatalf("states of the processes on vm1 and vm2: %q, want %q and %q", got, first, second)
		}
	}
	expect("SSS", "SSS")
	if err := l.Hosts[0].SignalAll(unix.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	expect("TTT", "SSS")
	if err := l.Hosts[0].SignalAll(unix.SIGCONT); err != nil {
		t.Fatal(err)
	}
	expect("SSS", "SSS")
}

// A service that repeatedly opens a file, or takes more and more memory, and reports the results.
func TestExhaustedLimitsAreFeltAndRepaired(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{Hosts: 1})
	tests := []struct {
		name, script string
		exhaust      func(*Daemon) (func() error, error)
	}{
		{"files", "while :; do sleep 0.02; (exec 7</dev/null) && echo well || echo short; done", (*Daemon).ExhaustFiles},
		{
			"memory", "n=3000000; while :; do sleep 0.02; n=$((n+1000000)); x=$(head -c $n /dev/zero | tr '\\0' x) && echo well || echo short; done",
			(*Daemon).ExhaustMemory,
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			d, err := l.Hosts[0].StartService(Service{Name: test.name, Start: []string{"/bin/bash", "-c", test.script}, Restart: true})
			if err != nil {
				t.Fatal(err)
			}
			from := 0
			says := func(word string) {
				t.Helper()
				err := WaitFor(long, func() (bool, error) {
					log := d.Log()
					return len(log) > from && strings.Contains(log[from:], word), nil
				})
				if err != nil {
					t.Errorf("it did not say %q: %s", word, d.Log()[from:])
				}
				from = len(d.Log())
			}
			says("well")
			repair, err := test.exhaust(d)
			if err != nil {
				t.Fatal(err)
			}
			says(map[string]string{"files": "Too many open files", "memory": "cannot allocate"}[test.name])
			if err := repair(); err != nil {
				t.Fatal(err)
			}
			says("well")
		})
	}
}

func TestStarvingTakesProcessorsUntilItIsRepaired(t *testing.T) {
	l := newTestLab(t, Config{Hosts: 1})
	repair, err := l.Starve(2)
	if err != nil {
		t.Fatal(err)
	}
	loops := &Host{ns: l.wires.ns}
	if err := WaitFor(long, func() (bool, error) { return states(t, loops) == "RR", nil }); err != nil {
		t.Errorf("states of the busy loops: %q, want RR", states(t, loops))
	}
	if err := repair(); err != nil || states(t, loops) != "" {
		t.Errorf("left: %q, %v", states(t, loops), err)
	}
}

func TestTheGateIsDetachedByHand(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{Hosts: 1})
	binary := vipdOf(t)
	h := l.Hosts[0]
	d, err := h.StartVipd(VipdConfig{Binary: binary})
	if err != nil {
		t.Fatal(err)
	}
	for _, side := range []string{"ingress", "egress"} {
		said := func() (bool, error) { // again and again: vipd may just be about to replace the program
			err := h.DetachGate(side)
			return strings.Contains(d.Log(), "gate on eth0: the "+side+" program was removed"), err
		}
		if err := WaitFor(long, said); err != nil {
			t.Errorf("vipd does not miss the %s program: %v", side, err)
		}
	}
}

func TestGarbageIsSentUntilRepair(t *testing.T) {
	l := newTestLab(t, Config{Hosts: 2})
	binary := vipdOf(t)
	h := l.Hosts[0]
	d, err := h.StartVipd(VipdConfig{Binary: binary})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := h.Run(t.Context(), h.vipdArgs("init")...); err != nil {
		t.Fatal(err)
	}
	for _, n := range []*Garbage{l.Client.SendGarbage(h, PeerPort), l.Hosts[1].SendGarbage(h, PeerPort), h.SendGarbageLocally()} {
		if err := WaitFor(long, func() (bool, error) { return n.Calls.Load() > 40, nil }); err != nil {
			t.Errorf("%d calls, want more than 40", n.Calls.Load())
		}
		if err := n.Stop(); err != nil {
			t.Error(err)
		}
		calls := n.Calls.Load()
		if _, err := h.Run(t.Context(), h.vipdArgs("status")...); err != nil {
			t.Errorf("after garbage: %v", err)
		}
		if n.Calls.Load() != calls || len(d.Starts()) != 1 {
			t.Errorf("calls after the end: %d; starts of vipd: %v", n.Calls.Load()-calls, d.Starts())
		}
	}
}

func TestKnockingLeavesConnectionsHalfOpen(t *testing.T) {
	l := newTestLab(t, Config{Hosts: 2})
	vm1, vm2 := l.Hosts[0], l.Hosts[1]
	var listener net.Listener
	err := vm1.ns.within(func() (err error) { listener, err = net.Listen("tcp", vm1.Address.String()+":7600"); return err })
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- knock(ctx, vm2.ns, vm1.Address, 7600) }()
	err = WaitFor(long, func() (bool, error) {
		half, err := vm1.Run(t.Context(), "ss", "-Htn", "state", "syn-recv")
		return strings.Count(half, "\n") > 20, err
	})
	if err != nil {
		t.Errorf("connections that are half open: %v", err)
	}
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
}
