package lab

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// VipdConfig is what differs between the vipds in a lab. All other settings follow from the lab.
type VipdConfig struct {
	Binary       string        // path of vipd
	Detect       time.Duration // 0 leaves it to vipd
	Interface    string        // for the floating addresses; "" means eth0
	Further      int           // how many floating addresses there are besides that of the lab, see FurtherAddress
	Groups       int           // how many groups of one address each there are in place of the floating address, see GroupAddress
	Notify       string        // path of the notify script, "" for none
	Prepare      string        // path of the prepare script, "" for none; needs Notify
	StopLast     bool          // a planned move stops the service after the address has gone; needs Notify
	Fence        string        // path of the fence script, "" for none; needs Notify
	Check        string        // path of the check script, which runs each second with fall 2 and rise 2; "" for none
	Node         string        // more keys of node, as "priority: 150"
	More         string        // more lines of the file, for settings without a field here
	RestartDelay time.Duration // 0 means 1 s, as in deploy/vipd.service
	Environment  []string      // as "GOMAXPROCS=1"
	Pins         bool          // the gate can pin its programs, as under the units
	FullRoot     bool          // all capabilities instead of the unit's, for releases that need them on some kernels
	LocksMemory  bool          // may lock any amount, as under the unit; by CAP_IPC_LOCK, since a container cannot raise the limit
	Launcher     []string      // starts the daemon's command line, see [Cgroup.Launcher]
	Installed    string        // the copy of Binary that the daemon runs; "" means Binary
	DataDir      string        // "" means vipd in the host's directory
}

// BuildVipd puts vipd into dir, and returns its path. It copies the program that VIPD_TEST_BINARY names, or else builds
// the module of the working directory.
func BuildVipd(ctx context.Context, dir string) (string, error) {
	binary := filepath.Join(dir, "vipd")
	cmd := exec.CommandContext(ctx, "go", "build", "-o", binary, "github.com/vipd/vipd/cmd/vipd")
	if built := os.Getenv("VIPD_TEST_BINARY"); built != "" {
		cmd = exec.CommandContext(ctx, "install", "-m", "0755", built, binary)
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build vipd: %w\n%s", err, out)
	}
	return binary, nil
}

// StartWitness is StartVipd for a host that only votes.
func (h *Host) StartWitness(cfg VipdConfig) (*Daemon, error) {
	text := fmt.Sprintf("node: {name: %s, address: %s, witness: true}\ndetect: %v\ndata_dir: %s/vipd\nsocket: %s/vipd.sock\n",
		h.Name, h.Address, cfg.Detect, h.Dir, h.Dir)
	return h.serve(cfg, text)
}

// StartVipd writes the configuration of the host, and starts vipd as deploy/vipd.service does. The
// host is in no cluster, unless it was a member before.
func (h *Host) StartVipd(cfg VipdConfig) (*Daemon, error) { return h.serve(cfg, h.vipdYAML(cfg)) }

// StartImported is StartVipd with a file that `vipd import` has written. The hosts of a lab share one
// host name and one file system.
func (h *Host) StartImported(binary, text string) (*Daemon, error) {
	if !strings.Contains(text, "node:") { // the hosts of the lab share a host name
		text = "node:\n" + text
	}
	text = strings.Replace(text, "node:\n", "node:\n  name: "+h.Name+"\n", 1)
	return h.serve(VipdConfig{Binary: binary}, text+fmt.Sprintf("data_dir: %[1]s/vipd\nsocket: %[1]s/vipd.sock\n", h.Dir))
}

func (h *Host) serve(cfg VipdConfig, text string) (*Daemon, error) {
	conf, err := h.WriteFile("vipd.yaml", text, 0o644)
	if err != nil {
		return nil, err
	}
	binary, err := filepath.Abs(cfg.Binary) // the daemon runs in another directory
	if err != nil {
		return nil, err
	}
	h.vipd = []string{binary, "--config", conf}
	if cfg.RestartDelay == 0 {
		cfg.RestartDelay = time.Second
	}
	start := h.vipdArgs("run")
	start[0] = cmp.Or(cfg.Installed, binary)
	capabilities := unitCapabilities
	if cfg.LocksMemory {
		capabilities += ",+ipc_lock"
	}
	if !cfg.FullRoot {
		start = confined(capabilities, start...)
	}
	if cfg.Pins {
		if start, err = h.withPins(start); err != nil {
			return nil, err
		}
	}
	return h.StartService(Service{
		Name: "vipd", Notify: true, Restart: true, RestartDelay: cfg.RestartDelay,
		Start: slices.Concat(cfg.Launcher, start), Environment: cfg.Environment,
	})
}

func (h *Host) vipdArgs(args ...string) []string {
	return append(h.vipd[:len(h.vipd):len(h.vipd)], args...)
}

func (h *Host) vipdYAML(cfg VipdConfig) string {
	if cfg.Interface == "" {
		cfg.Interface = "eth0"
	}
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	line("node:\n  name: %s\n  address: %s", h.Name, h.Address)
	if cfg.Node != "" {
		line("  %s", cfg.Node)
	}
	if cfg.Groups == 0 {
		line("vip:\n  interface: %s\n  addresses:\n    - %s", cfg.Interface, h.lab.Floating)
	} else {
		line("groups:")
	}
	for i := range cfg.Groups {
		line("  g%d: {vip: {interface: %s, addresses: [%s/32]}}", i+1, cfg.Interface, GroupAddress(i))
	}
	for i := range cfg.Further {
		line("    - %s/32", FurtherAddress(i))
	}
	if cfg.Detect > 0 {
		line("detect: %v", cfg.Detect)
	}
	if cfg.Check != "" {
		line("checks:\n  - name: appsvc\n    script: %s\n    interval: 1s\n    timeout: 30s\n    fall: 2\n    rise: 2", cfg.Check)
	}
	if cfg.Notify != "" {
		line("hooks:\n  notify: %s", cfg.Notify)
		if cfg.Prepare != "" {
			line("  prepare: %s", cfg.Prepare)
		}
		if cfg.StopLast {
			line("  stop_last: true")
		}
		if cfg.Fence != "" {
			line("  fence: %s", cfg.Fence)
		}
		line("  timeout: 30s")
	}
	if cfg.More != "" {
		line("%s", cfg.More)
	}
	line("data_dir: %s\nsocket: %s/vipd.sock", cmp.Or(cfg.DataDir, h.Dir+"/vipd"), h.Dir)
	return b.String()
}

// GroupAddress returns the floating address of a group; the first group has the number 0.
func GroupAddress(i int) netip.Addr { return netip.AddrFrom4([4]byte{198, 18, 1, byte(i + 1)}) }

// FurtherAddress returns one of the floating addresses beside that of the lab; the first has the number 0.
func FurtherAddress(i int) netip.Addr {
	return netip.AddrFrom4([4]byte{198, 18, byte(i / 250), byte(1 + i%250)})
}

// Vipd runs a vipd command on the host. StartVipd must have been called for the host before.
func (h *Host) Vipd(ctx context.Context, args ...string) (Result, error) {
	return h.Exec(ctx, h.vipdArgs(args...)...)
}
