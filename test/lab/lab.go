package lab

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/vipd/vipd/internal/hint"
)

// Config is the size of a lab.
type Config struct {
	Hosts    int        // the number of hosts vm1, vm2, … on the switch, 1 … 9; 0 means 3
	Floating netip.Addr // the floating IPv4 address; the zero value means 42.159.241.126
	Gateway  bool       // the hosts have a default route, through the balancer
}

// Lab is a running lab. Callers must not change its fields.
type Lab struct {
	Hosts    []*Host    // vm1, vm2, … with the fixed addresses 10.11.12.4, 10.11.12.5, …
	Client   *Host      // 10.11.12.100; reaches the floating address through the balancer
	Balancer *Host      // 10.11.12.2; sends probes from 168.63.129.16, as Azure does
	Floating netip.Addr // the address that moves between the hosts
	Dir      string     // has a directory for each host; removed on Close

	gateway bool
	prefix  string
	reaper  *reaper
	wires   *wires

	mu      sync.Mutex
	closers []func() // end what runs in the lab, before the lab ends; newest last
}

// New builds a lab, and removes what labs of dead processes have left. It takes about a tenth of a
// second. Errors that a person can correct have a hint.
func New(cfg Config) (*Lab, error) {
	if err := prerequisites(cfg); err != nil {
		return nil, err
	}
	if err := sweep(); err != nil {
		return nil, err
	}
	l, err := newLab(cfg)
	if err != nil {
		return nil, err
	}
	if err := l.build(cfg); err != nil {
		return nil, errors.Join(fmt.Errorf("build the lab: %w", err), l.Close())
	}
	return l, nil
}

func prerequisites(cfg Config) error {
	if os.Geteuid() != 0 {
		return hint.Add(errors.New("the lab makes network namespaces, which only root may"), "run it with sudo")
	}
	if cfg.Hosts < 0 || cfg.Hosts > 9 {
		return fmt.Errorf("a lab of %d hosts: 1 to 9 are possible", cfg.Hosts)
	}
	if err := need("ip", "iproute2"); err != nil {
		return err
	}
	if err := need("setpriv", "util-linux"); err != nil {
		return err
	}
	return need("nft", "nftables")
}

// newLab makes the name, the directory and the reaper of the lab. From here on the reaper cleans
// up, after Close or the death of the process.
func newLab(cfg Config) (*Lab, error) {
	var random [3]byte
	rand.Read(random[:]) // never fails, see its documentation
	l := &Lab{
		Floating: cfg.Floating,
		gateway:  cfg.Gateway,
		prefix:   fmt.Sprintf("%s%d-%s", namePrefix, os.Getpid(), hex.EncodeToString(random[:])),
	}
	if !l.Floating.IsValid() {
		l.Floating = netip.MustParseAddr("42.159.241.126")
	}
	l.Dir = filepath.Join(os.TempDir(), l.prefix)
	// Apache drops root and must still read its pages. So the directory is not made by
	// os.MkdirTemp, which sets mode 0700.
	if err := os.Mkdir(l.Dir, 0o755); err != nil {
		return nil, fmt.Errorf("make the lab's directory: %w", err)
	}
	var err error
	l.reaper, err = startReaper(l.prefix)
	return l, err
}

// build makes the switch and all machines on the switch.
func (l *Lab) build(cfg Config) error {
	var err error
	if l.wires, err = newWires(l.prefix + "-switch"); err != nil {
		return err
	}
	if cfg.Hosts == 0 {
		cfg.Hosts = 3
	}
	for i := range cfg.Hosts {
		name, last := fmt.Sprintf("vm%d", i+1), byte(4+i)
		l.Hosts = append(l.Hosts, &Host{Name: name, Address: netip.AddrFrom4([4]byte{10, 11, 12, last})})
		l.wires.among(name)
	}
	l.Client = &Host{Name: "client", Address: clientAddress}
	l.Balancer = &Host{Name: "balancer", Address: balancerAddress}
	for _, h := range append([]*Host{l.Client, l.Balancer}, l.Hosts...) {
		h.lab = l
		if err := h.prepare(); err != nil {
			return err
		}
		if err := h.powerOn(); err != nil {
			return err
		}
	}
	return nil
}

// Host returns the host with this name, or nil.
func (l *Lab) Host(name string) *Host {
	for _, h := range l.Hosts {
		if h.Name == name {
			return h
		}
	}
	return nil
}

// Others returns all hosts but h.
func (l *Lab) Others(h *Host) []*Host {
	var others []*Host
	for _, other := range l.Hosts {
		if other != h {
			others = append(others, other)
		}
	}
	return others
}

// Close stops everything in the lab and removes the lab. The error lists what could not be removed.
// Close may be called more than once.
func (l *Lab) Close() error {
	l.mu.Lock()
	closers := l.closers
	l.closers = nil
	l.mu.Unlock()
	for _, closer := range slices.Backward(closers) {
		closer()
	}
	for _, h := range l.Hosts {
		h.losePower()
	}
	return l.reaper.reap()
}

// onClose registers f to be called when the lab closes, before the namespaces are removed.
func (l *Lab) onClose(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closers = append(l.closers, f)
}
