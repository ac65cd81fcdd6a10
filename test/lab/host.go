package lab

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

var (
	clientAddress   = netip.AddrFrom4([4]byte{10, 11, 12, 100})
	balancerAddress = netip.AddrFrom4([4]byte{10, 11, 12, 2})
	// probeAddress is the source address of Azure's health probes. A host reaches it through its
	// default gateway.
	probeAddress = netip.AddrFrom4([4]byte{168, 63, 129, 16})
)

// Host is a machine on the switch with one link, eth0, and one fixed address.
type Host struct {
	Name    string     // vm1 …, client, balancer
	Address netip.Addr // the fixed address, /24
	Dir     string     // the disk of the host: survives a reboot, removed with the lab

	lab *Lab
	ns  *namespace

	vipd []string // the start of each vipd command

	mu      sync.Mutex
	daemons []*Daemon
}

// MAC returns the hardware address of eth0, which stays the same after a reboot.
func (h *Host) MAC() [6]byte {
	a := h.Address.As4()
	return [6]byte{0x02, 0x00, a[0], a[1], a[2], a[3]}
}

func (h *Host) String() string { return h.Name }

// ttl is the time to live in the packets that a host makes, an even number. It tells the hosts
// apart, also where one host passes on what another host has made.
func (h *Host) ttl() byte { return 64 + 2*h.Address.As4()[3] }

// prepare makes the directory of the host.
func (h *Host) prepare() error {
	h.Dir = filepath.Join(h.lab.Dir, h.Name)
	if err := os.Mkdir(h.Dir, 0o755); err != nil {
		return fmt.Errorf("make the directory of %s: %w", h.Name, err)
	}
	return nil
}

// powerOn makes the namespace of the host, as a machine is after boot: links up, fixed address,
// nothing else.
func (h *Host) powerOn() error {
	ns, err := newNamespace(h.lab.prefix + "-" + h.Name)
	if err != nil {
		return err
	}
	h.ns = ns
	mac := h.MAC()
	if err := h.lab.wires.plug(h.Name, ns.name, hexMAC(mac)); err != nil {
		return fmt.Errorf("plug in %s: %w", h.Name, err)
	}
	if err := h.sysctl(); err != nil {
		return err
	}
	lines := []string{"link set lo up", "link set eth0 up", "addr add " + h.Address.String() + "/24 dev eth0"}
	lines = append(lines, h.lab.routes(h)...)
	if err := h.IP(lines...); err != nil {
		return fmt.Errorf("configure %s: %w", h.Name, err)
	}
	return nil
}

// sysctl sets the settings that differ from the kernel's defaults. Hosts get Red Hat's strict
// source check, the strictest default of a fresh machine.
func (h *Host) sysctl() error {
	settings := map[string]string{"conf/all/rp_filter": "1", "conf/default/rp_filter": "1", "conf/eth0/rp_filter": "1"}
	if h != h.lab.Client {
		settings["ip_default_ttl"] = strconv.Itoa(int(h.ttl()))
	}
	return h.ns.within(func() error {
		for name, value := range settings {
			if err := os.WriteFile("/proc/sys/net/ipv4/"+name, []byte(value), 0); err != nil {
				return fmt.Errorf("set net.ipv4 %s on %s: %w", name, h.Name, err)
			}
		}
		return nil
	})
}

// routes lists the routes that a host needs besides its own subnet, as commands for ip(8).
func (l *Lab) routes(h *Host) []string {
	switch h {
	case l.Client:
		return []string{"route add " + l.Floating.String() + "/32 via " + balancerAddress.String()}
	case l.Balancer:
		lines := []string{"addr add " + probeAddress.String() + "/32 dev eth0"}
		for _, host := range l.Hosts {
			lines = append(lines, host.neighbour()) // a cloud's balancer knows its hosts without ARP
		}
		return lines
	default:
		// A prober's answers must not wait for ARP.
		lines := []string{"route add " + probeAddress.String() + "/32 dev eth0", l.Client.neighbour()}
		if l.gateway {
			lines = append(lines, "route add default via "+balancerAddress.String())
		}
		return lines
	}
}

// neighbour returns the command by which another host knows the hardware address of this host
// without ARP.
func (h *Host) neighbour() string {
	return "neigh replace " + h.Address.String() + " lladdr " + hexMAC(h.MAC()) + " dev eth0 nud permanent"
}

// IP runs ip(8) on the host, with one command per line.
func (h *Host) IP(lines ...string) error {
	return runWith(strings.Join(lines, "\n")+"\n", "ip", "-n", h.ns.name, "-batch", "-")
}

// Within runs f in the host's network namespace. Sockets that f opens stay there.
func (h *Host) Within(f func() error) error { return h.ns.within(f) }

// Reboot ends every process on the host at once, as a reset does. The new kernel has none of the
// old addresses, filters and neighbours. Then Reboot starts the services that were running. The
// host's directory and faults of the network stay.
func (h *Host) Reboot() error {
	running := h.losePower()
	if err := h.killAll(); err != nil {
		return fmt.Errorf("reboot %s: %w", h.Name, err)
	}
	h.ns.leave()
	// First unplug: a namespace and its links exist for a moment after the namespace has lost its
	// name. Orphaned TCP sockets would keep it for half a minute. Its removal holds the kernel's
	// RTNL lock, which would then delay a bind in any lab.
	err := errors.Join(h.lab.wires.unplug(h.Name), run("ss", "-N", h.ns.name, "--tcp", "--kill"), run("ip", "netns", "del", h.ns.name))
	if err != nil {
		return fmt.Errorf("reboot %s: %w", h.Name, err)
	}
	if err := h.powerOn(); err != nil {
		return fmt.Errorf("reboot %s: %w", h.Name, err)
	}
	for _, d := range running {
		if err := d.begin(); err != nil {
			return err
		}
	}
	return nil
}

// losePower kills all services at once, and returns the services that were running.
func (h *Host) losePower() []*Daemon {
	h.mu.Lock()
	defer h.mu.Unlock()
	var running []*Daemon
	for _, d := range h.daemons {
		if d.losePower() {
			running = append(running, d)
		}
	}
	return running
}

// killAll kills processes until none runs in the namespace.
func (h *Host) killAll() error {
	return WaitFor(stopTimeout, func() (bool, error) {
		pids, err := h.pids()
		if err != nil || len(pids) == 0 {
			return err == nil, err
		}
		return false, h.SignalAll(unix.SIGKILL)
	})
}

// Result is the result of a program that has ended.
type Result struct {
	Stdout, Stderr string // see [WithoutWaits] for the latter
	Code           int    // exit status
}

// Exec runs a program on the host to its end, in the host's directory. An exit status other than 0
// is not an error but part of the Result. The error says that the program could not be run, was
// killed, or that ctx ended.
func (h *Host) Exec(ctx context.Context, args ...string) (Result, error) {
	return h.execWatched(ctx, io.Discard, args)
}

// execWatched is Exec, and copies both streams to watcher.
func (h *Host) execWatched(ctx context.Context, watcher io.Writer, args []string) (Result, error) {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	var stdout, stderr bytes.Buffer
	cmd.Dir = h.Dir
	cmd.Stdout = io.MultiWriter(&stdout, watcher)
	cmd.Stderr = io.MultiWriter(&stderr, watcher)
	cmd.WaitDelay = time.Second
	err := h.ns.start(cmd)
	if err == nil {
		err = cmd.Wait()
	}
	r := Result{Stdout: stdout.String(), Stderr: WithoutWaits(stderr.String()), Code: -1}
	if cmd.ProcessState != nil {
		r.Code = cmd.ProcessState.ExitCode()
	}
	var exit *exec.ExitError
	if errors.As(err, &exit) && exit.Exited() {
		err = nil
	}
	if err != nil {
		return r, fmt.Errorf("%s# %s: %w", h.Name, strings.Join(args, " "), err)
	}
	return r, nil
}

// Run is Exec for programs that must succeed. It returns the standard output.
func (h *Host) Run(ctx context.Context, args ...string) (string, error) {
	r, err := h.Exec(ctx, args...)
	return r.output(h, args, err)
}

// output returns the standard output of a program that must succeed.
func (r Result) output(h *Host, args []string, err error) (string, error) {
	if err == nil && r.Code != 0 {
		err = fmt.Errorf("%s# %s: exit status %d: %s", h.Name, strings.Join(args, " "), r.Code, strings.TrimSpace(r.Stderr))
	}
	return r.Stdout, err
}

func hexMAC(mac [6]byte) string {
	return fmt.Sprintf("%02x:%02x:%02x:%02x:%02x:%02x", mac[0], mac[1], mac[2], mac[3], mac[4], mac[5])
}
