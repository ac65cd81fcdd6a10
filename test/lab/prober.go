package lab

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// probeInterval is the usual time between two rounds of probes.
const probeInterval = time.Millisecond

// Prober asks each host for an echo from the floating address, every millisecond, and notes which
// hosts make the answers. Each request is a frame with the MAC address of the host. So the prober
// sees all holders, not just the holder that a switch or a router prefers.
type Prober struct {
	hosts    []*Host
	floating netip.Addr
	interval time.Duration // between two rounds
	number   uint64
	socket   int
	start    time.Time
	ticks    ticks
	frame    [2048]byte // the last received frame
	stopping chan struct{}
	stopOnce sync.Once
	stopped  chan struct{}
	err      error // why the prober stopped by itself; read only after stopped is closed
}

// StartProber starts probing all hosts from the client. The prober uses about 5 % of a core, and
// runs until Stop or the end of the lab.
//
// The thread of the prober has a high priority and takes no lock, so that a busy machine does not
// distort the measurement. StartProber also raises GOMAXPROCS. After a system call, the Go runtime
// lets a thread go on at once only if a processor of the runtime is idle. Otherwise the thread
// would wait for one without that priority.
func (l *Lab) StartProber() (*Prober, error) {
	return l.StartProberFor(l.Floating, probeInterval)
}

// StartProberFor is StartProber for another floating address, with another time between two rounds.
func (l *Lab) StartProberFor(floating netip.Addr, interval time.Duration) (*Prober, error) {
	var number [8]byte
	rand.Read(number[:]) // never fails, see its documentation
	p := &Prober{
		hosts:    l.Hosts,
		floating: floating,
		interval: interval,
		number:   binary.BigEndian.Uint64(number[:]),
		stopping: make(chan struct{}),
		stopped:  make(chan struct{}),
	}
	ns := l.Client.ns
	if err := ns.within(func() (err error) { p.socket, err = packetSocket(); return err }); err != nil {
		return nil, fmt.Errorf("start the prober: %w", err)
	}
	if err := acceptOnly(p.socket, floating); err != nil {
		return nil, errors.Join(fmt.Errorf("filter the prober's socket: %w", err), unix.Close(p.socket))
	}
	var probes []*probe
	for _, h := range l.Hosts {
		probes = append(probes, newProbe(l.Client.MAC(), h.MAC(), l.Client.Address, floating, p.number))
	}
	runtime.GOMAXPROCS(max(runtime.GOMAXPROCS(0), 8))
	p.start = time.Now()
	thread(func() {
		defer close(p.stopped)
		defer unix.Close(p.socket)
		p.err = p.run(probes)
	})
	l.onClose(func() { _ = p.Stop() }) // a caller that needs the error calls Stop before
	return p, nil
}

// run sends the rounds at absolute instants, and receives answers between the rounds. A round is
// left out if its time is over before the round can leave.
func (p *Prober) run(probes []*probe) error {
	if err := raisePriority(); err != nil {
		return err
	}
	for tick := 0; ; tick = max(tick+1, int(p.Now()/p.interval)) {
		select {
		case <-p.stopping:
			return nil
		default:
		}
		if err := p.receiveUntil(time.Duration(tick) * p.interval); err != nil {
			return err
		}
		p.ticks.begin(tick, p.Now())
		for i, probe := range probes {
			if _, err := unix.Write(p.socket, probe.at(uint64(tick))); err != nil {
				return fmt.Errorf("probe %s: %w", p.hosts[i].Name, err)
			}
		}
		p.ticks.note(tick, p.Now(), 0)
	}
}

// raisePriority gives the calling thread the highest priority that is not a real-time one. The Go runtime spins while it
// waits for its other threads. Real-time threads that do so on each core stop the whole machine for a second.
func raisePriority() error {
	err := unix.SchedSetAttr(0, &unix.SchedAttr{Size: unix.SizeofSchedAttr, Policy: unix.SCHED_NORMAL, Nice: -20}, 0)
	if err != nil {
		return fmt.Errorf("raise the prober's priority: %w", err)
	}
	return nil
}

// packetSocket opens a raw socket on eth0 in the namespace of the calling thread.
func packetSocket() (int, error) {
	link, err := net.InterfaceByName("eth0")
	if err != nil {
		return 0, err
	}
	network := binary.BigEndian.Uint16(binary.NativeEndian.AppendUint16(nil, etherTypeIPv4)) // htons
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, int(network))
	if err != nil {
		return 0, fmt.Errorf("open a packet socket: %w", err)
	}
	if err := unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: network, Ifindex: link.Index}); err != nil {
		unix.Close(fd)
		return 0, fmt.Errorf("bind a packet socket to eth0: %w", err)
	}
	return fd, nil
}

// acceptOnly makes a packet socket receive only the IPv4 packets from one source.
func acceptOnly(socket int, source netip.Addr) error {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: atIP + 12},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: binary.BigEndian.Uint32(source.AsSlice()), Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: 1 << 16},
		{Code: unix.BPF_RET | unix.BPF_K},
	}
	return unix.SetsockoptSockFprog(socket, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]})
}

// receiveUntil notes the answers that arrive until end.
func (p *Prober) receiveUntil(end time.Duration) error {
	for {
		n, err := unix.Read(p.socket, p.frame[:])
		switch {
		case err == nil:
			p.heard(p.frame[:n])
			continue
		case errors.Is(err, unix.EINTR):
			continue
		case !errors.Is(err, unix.EAGAIN):
			return fmt.Errorf("receive answers: %w", err)
		}
		left := end - p.Now()
		if left <= 0 {
			return nil
		}
		timeout := unix.NsecToTimespec(int64(left))
		_, err = unix.Ppoll([]unix.PollFd{{Fd: int32(p.socket), Events: unix.POLLIN}}, &timeout, nil)
		if err != nil && !errors.Is(err, unix.EINTR) {
			return fmt.Errorf("wait for answers: %w", err)
		}
	}
}

func (p *Prober) heard(frame []byte) {
	a, ok := parseAnswer(frame, p.floating, p.number)
	maker := slices.IndexFunc(p.hosts, func(h *Host) bool { return h.ttl() == a.ttl })
	if ok && maker >= 0 {
		p.ticks.note(int(a.tick), p.Now(), 1<<maker)
	}
}

// Now returns the present instant on the prober's clock. Timelines use this clock.
func (p *Prober) Now() time.Duration { return time.Since(p.start) }

// At converts an instant to the prober's clock.
func (p *Prober) At(t time.Time) time.Duration { return t.Sub(p.start.Round(0)) }

// Timeline returns the rounds so far, beginning at from. The last few ticks may still get answers.
func (p *Prober) Timeline(from time.Duration) Timeline {
	first := max(0, int((from+p.interval-1)/p.interval))
	t := Timeline{Interval: p.interval, Start: time.Duration(first) * p.interval, Ticks: p.ticks.from(first)}
	for _, h := range p.hosts {
		t.Hosts = append(t.Hosts, h.Name)
	}
	return t
}

// Settled waits until a single wanted host has answered every round for the time steady, and
// returns that host. If wanted is nil, any host will do. Only rounds after the call count. If ctx
// ends first, the error says which hosts answered.
func (p *Prober) Settled(ctx context.Context, steady time.Duration, wanted func(*Host) bool) (*Host, error) {
	began := p.Now()
	ticker := time.NewTicker(max(steady, time.Nanosecond)) // no host can settle sooner
	defer ticker.Stop()
	for {
		now := p.Now() - 2*p.interval // answers to the newest rounds are still under way
		t := p.Timeline(now - steady)
		t = t.Between(t.Start, now)
		if host := p.only(t); host != nil && t.Start >= began && (wanted == nil || wanted(host)) {
			return host, nil
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("waiting for one host to answer for %v: %w; %s", steady, context.Cause(ctx), p.Timeline(began).Summary())
		case <-p.stopped:
			return nil, errors.Join(errors.New("the prober has stopped"), p.err)
		case <-ticker.C:
			ticker.Reset(5 * time.Millisecond)
		}
	}
}

// Whole waits until the host that who returns has alone answered every round for the time steady,
// and returns that host. The holder may change meanwhile. So if the host has not settled within 3 ×
// steady, but at least 3 s, Whole calls who again, until ctx ends or who fails.
func (p *Prober) Whole(ctx context.Context, steady time.Duration, who func(context.Context) (*Host, error)) (*Host, error) {
	for {
		holder, err := who(ctx)
		if err != nil {
			return nil, err
		}
		settling, cancel := context.WithTimeout(ctx, max(3*time.Second, 3*steady))
		_, err = p.Settled(settling, steady, func(h *Host) bool { return h == holder })
		late := settling.Err() != nil
		cancel()
		switch {
		case err == nil:
			return holder, nil
		case !late || ctx.Err() != nil:
			return nil, err
		}
	}
}

// Answering returns the host that answered last within the last 20 ms, or nil.
func (p *Prober) Answering() *Host {
	for _, tick := range slices.Backward(p.Timeline(p.Now() - 20*time.Millisecond).Ticks) {
		for i, h := range p.hosts {
			if tick.Answered.Has(i) {
				return h
			}
		}
	}
	return nil
}

// only returns the host that alone has answered all rounds, or nil. Rounds that were left out do
// not matter.
func (p *Prober) only(t Timeline) *Host {
	var who Answers
	for _, tick := range t.Ticks {
		if tick.Sent < 0 {
			continue
		}
		if who |= tick.Answered; tick.Answered.Len() != 1 || who != tick.Answered {
			return nil
		}
	}
	for i, h := range p.hosts {
		if who == 1<<i {
			return h
		}
	}
	return nil
}

// Stop ends the probing. The error says why the prober ended earlier, if it did. Stop may be called
// more than once.
func (p *Prober) Stop() error {
	p.stopOnce.Do(func() { close(p.stopping) })
	<-p.stopped
	return p.err
}
