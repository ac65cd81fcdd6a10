//go:build integration

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/peerport"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
	"github.com/vipd/vipd/vip"
)

// noGate is for members whose kernel does not matter.
type noGate struct{}

func (noGate) SetDeadline(int64) {}

// here returns a dialer that connects from the network namespace of this thread, whatever thread
// calls the dialer.
func here(t *testing.T, cfg *config.Config) peerport.Dialer {
	t.Helper()
	space, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = space.Close() })
	type dialed struct {
		conn net.Conn
		err  error
	}
	return func(ctx context.Context, address string) (net.Conn, error) {
		answer := make(chan dialed)
		go func() {
			runtime.LockOSThread() // the thread ends with its goroutine
			if err := unix.Setns(int(space.Fd()), unix.CLONE_NEWNET); err != nil {
				answer <- dialed{nil, err}
				return
			}
			conn, err := peerport.DialFrom(cfg.Node.Address.Addr())(ctx, address)
			answer <- dialed{conn, err}
		}()
		d := <-answer
		return d.conn, d.err
	}
}

// startMember runs the election of one host, as the daemon does, and returns a function that stops
// the election.
func startMember(t *testing.T, file string) (node *election.Node, stop func()) {
	t.Helper()
	cfg, err := config.Load(file)
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", cfg.Node.Address.String())
	if err != nil {
		t.Fatal(err)
	}
	disk, err := datadir.Open(cfg.DataDir, zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	node, err = election.Open(election.Config{
		Name: cfg.Node.Name, Address: cfg.Node.Address, Version: "test", Detect: cfg.Detect, Disk: disk, Machine: datadir.MachineID(),
		Listener: listener, Dial: here(t, cfg), Wire: trust.TLS{Now: time.Now}, Gate: noGate{},
		Now: func() lease.Instant { return lease.Instant(vip.Boottime()) }, Log: zap.NewNop(),
	})
	if err != nil {
		t.Fatal(err)
	}
	node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Ready})
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- node.Run(ctx, election.Handlers{}) }()
	return node, func() {
		t.Helper()
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
		if err := node.Close(); err != nil {
			t.Error(err)
		}
	}
}

// awaitVotes waits until the given number of members vote: on a busy machine a vote comes after the
// join.
func awaitVotes(t *testing.T, node *election.Node, want int) {
	t.Helper()
	for range 3000 {
		votes := 0
		for _, m := range node.Status().Members {
			if m.Voter {
				votes++
			}
		}
		if votes == want {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatalf("there are never %d votes", want)
}

// The commands of an operator who has lost two of three hosts.
func TestRecoverAfterTheMajorityIsLost(t *testing.T) {
	tier.CI(t)
	ownNetwork(t)
	dir := t.TempDir()
	file := func(i int) string { return filepath.Join(dir, fmt.Sprintf("vm%d.yaml", i)) }
	var stops []func()
	var token string
	for i := 1; i <= 3; i++ {
		ip(t, "address", "add", fmt.Sprintf("10.11.12.%d/32", 3+i), "dev", "lo")
		write(t, file(i), fmt.Sprintf("node: {name: vm%[1]d, address: 10.11.12.%[2]d}\n"+
			"vip: {interface: lo, addresses: [42.159.241.126]}\ndata_dir: %[3]s/vm%[1]d\nsocket: %[3]s/vm%[1]d.sock\n", i, 3+i, dir))
		node, stop := startMember(t, file(i))
		stops = append(stops, stop)
		var err error
		if i == 1 {
			if _, err := node.Joiner.Init(t.Context()); err != nil {
				t.Fatal(err)
			}
			token, _, err = node.PKI.CreateToken(t.Context(), cluster.Use{TTL: time.Hour, Uses: 2})
		} else {
			_, err = node.Joiner.Join(t.Context(), "10.11.12.4", token)
		}
		if err != nil {
			t.Fatal(err)
		}
		if i == 3 {
			awaitVotes(t, node, 3)
		}
	}
	refused := func(what, want string, code int, args ...string) {
		t.Helper()
		got := vipd(t, append([]string{"recover", "--config", file(3)}, args...)...)
		if got.Code != code || got.Stdout != "" || !strings.HasPrefix(got.Stderr, "vipd: "+want) || !strings.Contains(got.Stderr, "\nhint: ") {
			t.Errorf("%s: %+v", what, got)
		}
	}
	refused("its own daemon runs", filepath.Join(dir, "vm3", "raft.db")+" is in use by another process", control.CodeFailed)
	stops[2]()
	refused("the others run", "vm1 answers at 10.11.12.4:7600, so it is not lost", control.CodeFailed, "--without", "vm1,vm2")
	stops[0]()
	stops[1]()
	refused("one is not named", "vm2 is a member too", control.CodeFailed, "--without", "vm1")
	refused("an argument", "recover takes no arguments", control.CodeUsage, "vm1")

	plan := vipd(t, "recover", "--config", file(3))
	testkit.Golden(t, "testdata/recover.txt",
		regexp.MustCompile(`(term|entry|cluster) [0-9a-f]+`).ReplaceAllString(strings.ReplaceAll(plan.Stdout, dir, "$DIR"), "$1 N"))
	if plan.Code != 0 || plan.Stderr != "" {
		t.Errorf("the plan: %+v", plan)
	}

	if got := vipd(t, "recover", "--config", file(3), "-o", "json"); !strings.Contains(got.Stdout, `"vm1",`) || !json.Valid([]byte(got.Stdout)) {
		t.Errorf("the plan as JSON: %+v", got)
	}

	done := vipd(t, "recover", "--config", file(3), "--without", "vm1,vm2")
	create := "vipd token create --config " + file(3) + " --uses 2\n"
	if done.Code != 0 || !strings.Contains(done.Stdout, "vm3 is the only member of the new cluster ") || !strings.Contains(done.Stdout, create) {
		t.Fatalf("%+v", done)
	}
	node, stop := startMember(t, file(3))
	testkit.Eventually(t, "it holds", func() bool { return node.Lease().Held })
	if s := node.Status(); !strings.Contains(done.Stdout, s.Cluster) || len(s.Members) != 1 {
		t.Errorf("it is %+v, but was told %q", s, done.Stdout)
	}
	stop()
}
