//go:build kernels

package setups

import (
	"context"
	"flag"
	"fmt"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/testkit"
)

var (
	kernel   = flag.String("kernel", "", "the guests' kernel")
	disk     = flag.String("disk", "", "the disk of which each guest gets a copy")
	unpacked = flag.String("unpacked", "", "the directory with the files of vipd's package")
)

// binary returns the path of vipd for the hosts that are no guests.
func binary() string { return *unpacked + "/usr/bin/vipd" }

// limit is for anything that must happen. Emulation is slow.
const limit = 5 * time.Minute

// site is a lab of three hosts, whose client writes through the VIP.
type site struct {
	*lab.Lab
	t        *testing.T
	began    time.Time
	machines int    // how many guests were created
	token    string // the last one that a command of a guide has printed

	mu      sync.Mutex
	acks    []ack
	failure error // of the last write that failed
}

// ack is a write that the service has acknowledged.
type ack struct {
	number int
	at     time.Time
}

func newSite(t *testing.T, vip string) *site {
	s := &site{t: t, began: time.Now()}
	var err error
	s.Lab, err = lab.New(lab.Config{Floating: netip.MustParseAddr(vip)})
	s.must(err)
	t.Cleanup(func() { s.must(s.Close()) })
	s.must(s.SkipBalancer())
	return s
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// note logs the progress of a test.
func (s *site) note(text string) {
	s.t.Helper()
	s.t.Logf("%3.0f s: %s", time.Since(s.began).Seconds(), text)
}

// run runs a shell script on a host that is no guest, and returns its output.
func (s *site) run(h *lab.Host, script string) string {
	s.t.Helper()
	out, err := h.Run(s.t.Context(), "bash", "-ec", script)
	s.must(err)
	return out
}

// start starts a service on a host that is no guest. A failed test shows the end of its log.
func (s *site) start(h *lab.Host, name string, args ...string) *lab.Daemon {
	s.t.Helper()
	d, err := h.StartService(lab.Service{Name: name, Start: args})
	s.must(err)
	s.t.Cleanup(func() {
		if log := d.Log(); s.t.Failed() {
			s.t.Logf("%s on %s:\n%s", name, h, log[max(0, len(log)-3000):])
		}
	})
	return d
}

// eventually repeats try until it succeeds. It pauses, since questions take the CPU from the guests.
func (s *site) eventually(what string, try func() error) {
	s.t.Helper()
	if err := lab.Eventually(context.Background(), limit, 2*time.Second, try); err != nil {
		s.t.Fatalf("%s: %v", what, err)
	}
}

// example returns a file of a recipe, as the package has it.
func (s *site) example(name string) string {
	return testkit.Read(s.t, *unpacked+"/usr/share/doc/vipd/examples/"+name)
}

// startWriter makes one numbered write after the other.
func (s *site) startWriter(pause time.Duration, write func(ctx context.Context, number int) error) {
	var running sync.WaitGroup
	s.t.Cleanup(running.Wait)
	ctx := s.t.Context()
	running.Go(func() {
		for number := 1; ctx.Err() == nil; number++ {
			err := write(ctx, number)
			s.mu.Lock()
			if err == nil {
				s.acks = append(s.acks, ack{number, time.Now()})
			} else {
				s.failure = err
			}
			s.mu.Unlock()
			lab.Pause(ctx, pause)
		}
	})
}

func (s *site) acknowledged() []ack {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.acks
}

// awaitWrites waits until three more writes are acknowledged.
func (s *site) awaitWrites() {
	s.t.Helper()
	want := len(s.acknowledged()) + 3
	s.eventually("the client writes", func() error {
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(s.acks) < want {
			return fmt.Errorf("its last failure: %w", s.failure)
		}
		return nil
	})
}

// measure calls fault, waits until the client writes again, and logs the longest time between two writes.
func (s *site) measure(what string, fault func()) {
	s.t.Helper()
	s.awaitWrites()
	first := len(s.acknowledged()) - 1
	fault()
	s.awaitWrites()
	var outage time.Duration
	acks := s.acknowledged()
	for i := first + 1; i < len(acks); i++ {
		outage = max(outage, acks[i].at.Sub(acks[i-1].at))
	}
	s.note(fmt.Sprintf("outage: %s: %v", what, outage.Round(time.Millisecond)))
}
