// Package preflight tests a configuration against this host. It changes nothing.
package preflight

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/daemon/kernel"
	"github.com/vipd/vipd/internal/daemon/ownaddress"
	"github.com/vipd/vipd/internal/daemon/ports"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/keepalived/cutover"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/services/systemd"
	"github.com/vipd/vipd/vip"
)

// Try returns the first reason why a daemon with this configuration could not run on this host or, for root, could
// not hold the VIPs.
func Try(ctx context.Context, cfg *config.Config) error {
	if err := CheckUnits(ctx, cfg); err != nil {
		return err
	}
	return TryHost(ctx, cfg)
}

// TryHost is [Try] without [CheckUnits].
func TryHost(ctx context.Context, cfg *config.Config) error {
	for _, group := range cfg.All() {
		if err := kernel.CheckRoutes(group.VIP); err != nil {
			return fmt.Errorf("this host can't add a route as configured: %w", err)
		}
		if len(group.VIP.Addresses) == 0 || os.Geteuid() != 0 {
			continue
		}
		b := vip.NewBinder(group.VIP)
		if err := cmp.Or(tryGate(group.VIP), b.Bindable(), vip.CheckInterfaces(group.VIP), b.Carrier()); err != nil {
			return fmt.Errorf("this host can't serve %s as configured: %w", group.VIP.Addresses[0].Prefix.Addr(), err)
		}
	}
	if err := ports.TryAddress(ctx, cfg.Node.Address.Addr()); err != nil {
		return err
	}
	if err := conflictWithMember(ctx, cfg); err != nil {
		return err
	}
	if err := conflictWithInstances(ctx, cfg); err != nil {
		return err
	}
	for _, group := range cfg.All() {
		if err := CheckNotForeign(vip.NewBinder(group.VIP)); err != nil {
			return err
		}
	}
	return nil
}

// conflictWithMember compares a changed configuration with the running daemon.
// A restart cannot change the address at which the cluster knows this host.
func conflictWithMember(ctx context.Context, cfg *config.Config) error {
	if _, err := os.Lstat(cfg.Socket); errors.Is(err, os.ErrNotExist) || control.Ended(cfg.Socket) {
		return tryStart(ctx, cfg)
	}
	s, err := control.GetStatus.Call(ctx, control.NewClient(cfg.Socket, config.Unit(cfg.Name)))
	if err != nil || s.Cluster.ID == "" {
		return nil //nolint:nilerr // there is nobody to compare with
	}
	if here := cfg.Node.Address.String(); here != s.Node.Address {
		return control.UsageError("restore the old value, run `vipd leave`, and then change it and join again",
			"node.address is %s, but the cluster knows this host at %s", here, s.Node.Address)
	}
	return nil
}

// conflictWithInstances checks for conflicts with this host's other instances,
// whose files are in the same directory.
func conflictWithInstances(ctx context.Context, cfg *config.Config) error {
	files, err := filepath.Glob(filepath.Join(filepath.Dir(cfg.File), "*.yaml"))
	if err != nil {
		return fmt.Errorf("look for other instances: %w", err)
	}
	for _, file := range files {
		if filepath.Base(file) == cfg.Name+".yaml" {
			continue
		}
		other, err := ownaddress.Load(ctx, file)
		if err != nil {
			continue // the other instance reports an invalid file itself
		}
		if what := sharedResource(cfg, other); what != "" {
			return control.UsageError("each *.yaml file there is a separate instance and needs its own value; give other files a different extension",
				"the instance of %s has the same %s", file, what)
		}
	}
	return nil
}

// sharedResource describes the first resource that two instances both use but must not
// share, or returns "".
func sharedResource(a, b *config.Config) string {
	for _, ours := range a.All() {
		for _, theirs := range b.All() {
			if what := sharedByGroups(ours, theirs); what != "" {
				return what
			}
		}
	}
	switch {
	case a.Node.Address == b.Node.Address:
		return "node.address, " + a.Node.Address.String()
	case a.Admin.Listen.IsValid() && a.Admin.Listen == b.Admin.Listen:
		return "admin.listen, " + a.Admin.Listen.String()
	case a.DataDir == b.DataDir:
		return "data_dir, " + a.DataDir
	case a.Socket == b.Socket:
		return "socket, " + a.Socket
	}
	return ""
}

func sharedByGroups(a, b *config.Config) string {
	for _, ours := range a.VIP.Addresses {
		ip := ours.Prefix.Addr()
		if slices.ContainsFunc(b.VIP.Addresses, func(theirs vip.Address) bool { return theirs.Prefix.Addr() == ip }) {
			return "VIP, " + ip.String()
		}
	}
	for _, r := range a.VIP.Routing.Routes {
		if slices.ContainsFunc(b.VIP.Routing.Routes, r.Conflicts) {
			return "route, " + r.String()
		}
	}
	for _, r := range a.VIP.Routing.Rules {
		if slices.ContainsFunc(b.VIP.Routing.Rules, r.Conflicts) {
			return "rule, " + r.String()
		}
	}
	for _, ours := range a.Services {
		if slices.ContainsFunc(b.Services, func(theirs config.Service) bool { return theirs.Unit == ours.Unit }) {
			return "unit, " + ours.Unit
		}
	}
	if a.Probe.Listen.IsValid() && a.Probe.Listen == b.Probe.Listen {
		return "probe.listen, " + a.Probe.Listen.String()
	}
	return ""
}

// CheckNotForeign returns an error if another program has added a VIP to this
// host. The daemon starts anyway, and its gate blocks the VIP: if it refused to
// start and all hosts were configured alike, none would hold.
func CheckNotForeign(host interface{ Foreign() ([]string, error) }) error {
	foreign, err := host.Foreign()
	if err != nil || len(foreign) == 0 {
		return err
	}
	return foreignError{control.UsageError(foreignHint, "%s: %s", cutover.ErrForeignVIP, strings.Join(foreign, ", "))}
}

type foreignError struct{ error }

func (e foreignError) Unwrap() error { return e.error }

func (foreignError) Is(target error) bool { return target == cutover.ErrForeignVIP }

const (
	foreignHint = "only vipd may bind it: remove it from the network configuration and the interface; while migrating from keepalived," +
		" this is expected on its master until `vipd cutover`; a copy on lo or kube-ipvs0 may stay, with the sysctl arp_ignore = 1;" +
		" on Google Cloud, ip_forwarding = false" +
		" under [NetworkInterfaces] in /etc/default/instance_configs.cfg keeps the guest agent from adding local routes"
)

// Validate returns all problems of a configuration that is to replace the running one, as `vipd check` does. Without
// a change it tries no gate: the daemon keeps those that it has, and each trial loads all programs into the kernel.
func Validate(ctx context.Context, running, c *config.Config) error {
	isChanged := len(config.Difference(running, c)) > 0
	problems := []error{c.CheckHost(), CheckUnits(ctx, c), ports.TryAddress(ctx, c.Node.Address.Addr()), conflictWithInstances(ctx, c), c.Admin.TLS.Check()}
	for _, g := range c.All() {
		problems = append(problems, kernel.CheckRoutes(g.VIP))
		if len(g.VIP.Addresses) > 0 {
			if isChanged {
				problems = append(problems, vip.Try(g.VIP))
			}
			b := vip.NewBinder(g.VIP)
			problems = append(problems, b.Bindable(), CheckNotForeign(b))
		}
	}
	return errors.Join(problems...)
}

// CheckUnits returns, with their places in the file, the units of c that cannot run on this host.
func CheckUnits(ctx context.Context, c *config.Config) error {
	all := config.Errors{Problems: c.CheckResources(ctx)}
	for _, part := range c.All() {
		for i, item := range part.Services {
			if _, err := services.Inspect(ctx, systemd.Bus{}, item, feature.Units(c)); err != nil {
				if placed, ok := errors.AsType[*config.Errors](part.ServiceProblem(i, err)); ok {
					all.Problems = append(all.Problems, placed.Problems...)
				}
			}
		}
	}
	if len(all.Problems) == 0 {
		return nil
	}
	return &all
}

// ErrNoMachineID warns that clones of this machine cannot be detected, because
// it has no machine ID, as in some containers.
var ErrNoMachineID = hint.Add(
	errors.New("clones of this host can't be detected: /etc/machine-id and the hardware's UUID are both empty,"+
		" so a clone of its disk is not refused and may vote twice"),
	"systemd-machine-id-setup gives it an id; never run a copy of its data directory",
)

// tryGate is [vip.Try], which fails in many ways in an unprivileged container without a BPF token.
func tryGate(cfg vip.Config) error {
	err := vip.Try(cfg)
	if err == nil || !inUserNamespace() {
		return err
	}
	if hasToken() {
		return hint.Add(err, cmp.Or(hint.Of(err), "this container's BPF token must allow all that https://github.com/vipd/vipd/blob/main/docs/container.md lists"))
	}
	return hint.New("this is an unprivileged container (a user namespace) without a BPF token, so Linux refuses vipd's eBPF gate",
		"on Linux 6.9 or later, the host can delegate a token (https://github.com/vipd/vipd/blob/main/docs/container.md); or run vipd in a VM, on the host or in a"+
			" privileged container; this container can still be a witness")
}

// hasToken reports whether a BPF file system that delegates a token is mounted.
func hasToken() bool {
	mounts, _ := os.ReadFile("/proc/self/mounts") // none after an error
	return bytes.Contains(mounts, []byte(",delegate_cmds="))
}

// inUserNamespace reports whether user IDs are mapped otherwise than in the initial namespace (user_namespaces(7)).
func inUserNamespace() bool {
	mapping, err := os.ReadFile("/proc/self/uid_map")
	return err == nil && !slices.Equal(strings.Fields(string(mapping)), []string{"0", "0", "4294967295"})
}
