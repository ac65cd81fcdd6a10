package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/vipd/vipd/test/lab"
)

const (
	detect    = 500 * time.Millisecond
	peersPort = lab.PeerPort
	probePort = lab.ProbePort
	waitLimit = time.Minute // for the cluster to form
)

// The addresses of the attacker and of the former member, and the first additional address of the
// attacker.
var (
	attackerAddress = netip.AddrFrom4([4]byte{10, 11, 12, 66})
	formerAddress   = netip.AddrFrom4([4]byte{10, 11, 12, 67})
	firstAlias      = netip.AddrFrom4([4]byte{10, 11, 12, 128})
)

const aliases = 64

// stage is a lab with three daemons and an attacker.
type stage struct {
	*lab.Stage
	attacker *lab.Host
	loot     string        // the path of the file with the attacker's loot
	began    time.Duration // on the prober's clock
	holder   *lab.Host
	term     uint64
	idle     map[*lab.Host]size // the size of each daemon before the first attack
}

func newStage(ctx context.Context, vipd string) (*stage, error) {
	s := &stage{idle: map[*lab.Host]size{}}
	return s, lab.OpenStage(lab.Config{}, func(empty *lab.Stage) error {
		s.Stage = empty
		return s.build(ctx, vipd)
	})
}

func (s *stage) build(ctx context.Context, vipd string) error {
	var err error
	if s.attacker, err = s.Guest("attacker", attackerAddress); err != nil {
		return err
	}
	if err := s.attacker.IP(aliasLines()...); err != nil {
		return err
	}
	if err := s.StartAll(func(h *lab.Host) (*lab.Daemon, error) { return start(h, vipd) }); err != nil {
		return err
	}
	if err := s.FormCluster(ctx); err != nil {
		return err
	}
	if err := s.plunder(ctx, vipd); err != nil {
		return err
	}
	return s.settle(ctx)
}

// aliasLines returns the commands for ip(8) that add the other addresses to the attacker's link.
func aliasLines() []string {
	var lines []string
	for address, n := firstAlias, 0; n < aliases; address, n = address.Next(), n+1 {
		lines = append(lines, "addr add "+address.String()+"/24 dev eth0")
	}
	return lines
}

// start starts the daemon of a host, and lets the attacker's user use the socket. Normally the
// group vipd may use the socket, but not every machine has that group.
func start(h *lab.Host, vipd string) (*lab.Daemon, error) {
	notify, err := h.InstallNotify()
	if err != nil {
		return nil, err
	}
	probe := fmt.Sprintf("relay: true\nprobe: {listen: %q, only_holder: true}", netip.AddrPortFrom(h.Address, probePort))
	d, err := h.StartVipd(lab.VipdConfig{Binary: vipd, Detect: detect, Notify: notify, More: probe})
	if err != nil {
		return nil, err
	}
	return d, errors.Join(os.Chown(socketOf(h), 0, member), os.Chmod(socketOf(h), 0o660))
}

func socketOf(h *lab.Host) string { return filepath.Join(h.Dir, "vipd.sock") }

// settle waits until one host holds. It notes the holder, the term, and the size of the daemons.
func (s *stage) settle(ctx context.Context) error {
	settling, cancel := context.WithTimeout(ctx, waitLimit)
	defer cancel()
	if _, err := s.Prober.Whole(settling, 2*detect, s.Agreed); err != nil {
		return err
	}
	s.began = s.Prober.Now()
	calm, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	for h, v := range s.watch(calm) {
		if v.holder == nil {
			return fmt.Errorf("%s names no holder: %w", h, v.status.last)
		}
		s.idle[h], s.term, s.holder = v.most, v.holder.Term, s.Host(v.holder.Name)
	}
	return ctx.Err()
}

// introduce prints the state before the attacks and the head of the table.
func (s *stage) introduce(out io.Writer) {
	fmt.Fprintf(out, "three hosts, detect %v; %s holds in term %d; the attacker is at %s and %d more addresses\n",
		detect, s.holder, s.term, attackerAddress, aliases)
	for _, h := range s.Hosts {
		fmt.Fprintf(out, "%s before: %v\n", h, s.idle[h])
	}
	writeHead(out)
}

// targets returns the daemons to attack: the holder and a follower.
func (s *stage) targets() []target {
	var all []target
	for _, h := range []*lab.Host{s.holder, s.Others(s.holder)[0]} {
		all = append(all, target{
			Peers: netip.AddrPortFrom(h.Address, peersPort).String(),
			Probe: netip.AddrPortFrom(h.Address, probePort).String(), Socket: socketOf(h),
		})
	}
	return all
}

// suffer runs one attack, and returns the result.
func (s *stage) suffer(ctx context.Context, a attack, length time.Duration) (row, error) {
	r := row{attack: a, from: s.Prober.Now()}
	before := s.logged()
	watching, over := context.WithCancel(ctx)
	defer over()
	seen := make(chan map[*lab.Host]sight, 1)
	go func() { seen <- s.watch(watching) }()
	var err error
	r.done, err = s.strike(ctx, a, length)
	over()
	r.seen = <-seen
	if err != nil {
		return r, err
	}
	r.shrunk = s.shrink(ctx)
	r.silence = s.silence(r.from)
	for h, size := range s.logged() {
		r.logged += size - before[h]
	}
	r.lines = s.linesSince(before)
	s.judge(&r)
	return r, ctx.Err()
}

// shrink waits until each daemon has about as few descriptors as before all attacks, and returns
// how long that took; negative if that did not happen within shrinkLimit.
func (s *stage) shrink(ctx context.Context) time.Duration {
	began := time.Now()
	for time.Since(began) < shrinkLimit && ctx.Err() == nil {
		if s.isSmall() {
			return time.Since(began)
		}
		lab.Pause(ctx, 50*time.Millisecond)
	}
	return -1
}

func (s *stage) isSmall() bool {
	for h, d := range s.Daemons {
		now, err := sizeOf(d.PID())
		if err != nil || now.files > s.idle[h].files+filesLeft {
			return false
		}
	}
	return true
}

// silence returns the longest time without an answer from the floating address since from.
func (s *stage) silence(from time.Duration) time.Duration {
	line := s.Prober.Timeline(from)
	return line.Between(from, s.Prober.Now()-5*time.Millisecond).Longest()
}

// logged returns the length of each daemon's log, in bytes.
func (s *stage) logged() map[*lab.Host]int64 {
	sizes := map[*lab.Host]int64{}
	for h, d := range s.Daemons {
		if info, err := os.Stat(d.LogFile()); err == nil {
			sizes[h] = info.Size()
		}
	}
	return sizes
}

// linesSince returns the last lines of each daemon's log. sizes are the lengths of the logs at the
// start.
func (s *stage) linesSince(sizes map[*lab.Host]int64) []string {
	const few = 4
	var all []string
	for _, h := range s.Hosts {
		text, err := os.ReadFile(s.Daemons[h].LogFile())
		if err != nil {
			continue
		}
		lines := strings.Split(strings.TrimSpace(string(text[sizes[h]:])), "\n")
		for _, line := range lines[max(0, len(lines)-few):] {
			if line != "" {
				all = append(all, fmt.Sprintf("%s: %.240s", h, line))
			}
		}
	}
	return all
}

// afterwards waits until the cluster is whole, and judges the run from the start.
func (s *stage) afterwards(ctx context.Context) (row, error) {
	r := row{attack: attack{name: "afterwards"}, from: s.began}
	settling, cancel := context.WithTimeout(ctx, waitLimit)
	defer cancel()
	if _, err := s.Prober.Whole(settling, 2*detect, s.Agreed); err != nil {
		r.breaks("not whole again: %v", err)
	}
	calm, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	r.seen = s.watch(calm)
	s.judgeAll(&r)
	for _, h := range s.Hosts {
		wrong, err := h.HooksOutOfOrder()
		if err != nil {
			return r, err
		}
		for _, text := range wrong {
			r.breaks("hooks: %s", text)
		}
	}
	return r, ctx.Err()
}
