package config

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/internal/scriptrunner"
	"github.com/vipd/vipd/internal/services/mount"
	"github.com/vipd/vipd/internal/services/systemd"
)

// CheckHost validates a Config from [Load] against this host:
//   - The interfaces exist.
//   - The scripts can be started, and only trusted users can modify them.
//   - node.address and probe.listen are addresses of this host.
//   - data_dir and cluster.secret_file are private.
//   - Only trusted users can write to the socket's directory.
//   - The checks' CA files contain certificates, and their client certificates fit their keys.
//   - The parameters of a fence agent fit its metadata, and their files are private.
//   - The watchdog can be armed and disarmed.
//
// On a named group's Config, it checks only that group's own settings.
//
// CheckHost assumes that vipd runs as the user of this process. It changes
// nothing, and starts only fence agents, for their metadata. The error is either an [*Errors] with all
// problems and their positions in the file, or the reason why the host could
// not be examined. Some problems do not stop vipd from starting; see
// [Errors.Prevents].
func (c *Config) CheckHost() error {
	h, err := thisHost()
	if err != nil {
		return err
	}
	return c.checkAgainst(h)
}

// CheckDataDir is the part of [Config.CheckHost] that must pass before the data directory is opened.
func (c *Config) CheckDataDir() error {
	h, err := thisProcess()
	if err != nil {
		return err
	}
	files := c.newPermissionChecker(h)
	files.checkDataDir(c.places.dataDir, c.DataDir)
	return sortedErrors(files.problems)
}

// host holds the facts about this host that CheckHost needs.
type host struct {
	links        map[string]net.Flags
	addresses    []netip.Addr
	uid          uint32 // of the user that runs vipd
	cannotSetIDs bool   // the process lacks the capabilities to change its user

	mountOf func(ctx context.Context, unit string) (mount.Source, error) // nil if nobody is to be asked
}

func thisHost() (host, error) {
	h, err := thisProcess()
	if err != nil {
		return h, err
	}
	h.mountOf = systemd.Bus{}.InspectMount
	h.links = make(map[string]net.Flags)
	links, err := netstate.Links()
	if err != nil {
		return h, fmt.Errorf("list the interfaces of this host: %w", err)
	}
	for _, link := range links {
		for _, name := range append(link.Attrs().AltNames, link.Attrs().Name) {
			h.links[name] = link.Attrs().Flags
		}
	}
	addresses, err := netstate.Addresses(0, 0, nil)
	if err != nil {
		return h, fmt.Errorf("list the addresses of this host: %w", err)
	}
	for _, address := range addresses {
		if ip, ok := netip.AddrFromSlice(address.IP); ok {
			h.addresses = append(h.addresses, ip)
		}
	}
	return h, nil
}

// thisProcess is like thisHost, without the interfaces and addresses.
func thisProcess() (host, error) {
	bound, err := mayNotSetIDs()
	return host{uid: uint32(os.Geteuid()), cannotSetIDs: bound}, err //nolint:gosec // never negative
}

func (c *Config) newPermissionChecker(h host) permissionChecker {
	r := &reader{source: c.source}
	files := permissionChecker{reader: r, uid: h.uid, reported: make(map[string]bool), guard: new(scriptrunner.Guard), timeout: new(scriptrunner.InspectTimeout)}
	if c.dispatcher != nil {
		files.guard = &c.dispatcher.Guard
	}
	return files
}

func (c *Config) checkAgainst(h host) error {
	files := c.newPermissionChecker(h)
	r := files.reader
	if c.Group == "" {
		c.checkNodeAgainst(h, files)
	}
	r.prevents = Holding
	for _, group := range c.All() {
		r.group = group.Group
		group.checkGroupAgainst(h, files)
	}
	return sortedErrors(r.problems)
}

// checkGroupAgainst checks one group's settings against the host.
func (c *Config) checkGroupAgainst(h host, files permissionChecker) {
	r := files.reader
	c.checkLinks(r, h)
	for i, check := range c.Checks {
		if s, ok := check.Probe.(health.Script); ok {
			files.script(h, c.places.checks[i], s.Command, s.Route, c.places.users[i], s.User.Name)
		}
		if _, link := check.Probe.(health.Link); !link || !check.Holder { // the MASTER hook may create the interface
			h.checkProbe(files, c.places.checks[i], check.Probe)
		}
	}
	for _, client := range c.places.clients {
		files.bounded(client.at, client.certificate, client.check)
	}
	for _, s := range c.Hooks.Scripts() {
		if s.IsAgent() {
			c.checkFencing(h, files)
		} else {
			files.script(h, c.places.hooks[s.Name], s.Command, c.Hooks.Routes[s.Name], c.places.user, c.Hooks.User.Name)
		}
	}
	c.checkWatchdog(r)
	c.checkParamsFiles(files)
	c.inspectSecrets()
	c.inspectMounts(h)
	r.refuseHazards(c)
	if c.hasCloudScript() {
		files.script(h, c.places.cloud, c.Cloud.Script.Command, c.Cloud.Script.Route, value{}, "")
	}
	if ip := c.Probe.Listen.Addr(); ip.IsValid() && !ip.IsUnspecified() && !ip.IsLoopback() && !slices.Contains(h.addresses, ip) {
		r.refuse(c.places.listen, listener{at: c.Probe.Listen}.remedy(), "%s is not an address of this host", ip)
	}
}

// checkNodeAgainst checks the host-wide settings against the host.
func (c *Config) checkNodeAgainst(h host, files permissionChecker) {
	files.checkDataDir(c.places.dataDir, c.DataDir)
	files.checkSocketDir(c.places.socket, c.Socket)
	c.refuseContradictions(files.reader)
	files.prevents = StartingNow
	c.checkAddressPresent(files.reader, h)
	if file := c.Formation.SecretFile; file != "" {
		files.checkSecret(c.places.secret, file)
	}
}

// checkLinks rejects interfaces that this host does not have.
func (c *Config) checkLinks(r *reader, h host) {
	seen := make(map[position]bool)
	for i, a := range c.VIP.Addresses {
		flags, ok := h.links[a.Interface]
		link := c.places.interfaces[i]
		switch {
		case !ok && !seen[link.at]:
			seen[link.at] = true // several addresses may share vip.interface
			r.refuse(link, h.linkHint(a.Interface), "this host has no interface %s", quote(a.Interface))
		case flags&net.FlagLoopback != 0 && !a.Prefix.IsSingleIP():
			r.refuse(c.places.addresses[i], loHint(a.Prefix.Addr()), "%s", loProblem(a.Prefix, a.Interface))
		}
	}
}

// checkProbe examines what a check needs on this host. It does not run the check.
func (h host) checkProbe(files permissionChecker, v value, probe health.Probe) {
	switch p := probe.(type) {
	case health.Link:
		if _, ok := h.links[p.Name]; !ok {
			files.refuse(v, h.linkHint(p.Name), "this host has no interface %s", quote(p.Name))
		}
	case health.HTTP:
		if p.TLS.CA != "" {
			files.bounded(v, p.TLS.CA, func(c permissionChecker) { checkCertificates(c.reader, v, p.TLS.CA) })
		}
	}
}

// checkCertificates rejects a file that contains no certificate.
func checkCertificates(r *reader, v value, file string) {
	text, err := os.ReadFile(file)
	switch {
	case err != nil:
		r.refuse(v, "put the certificates there, or fix the path", "%s cannot be read: %v", quote(file), errors.Unwrap(err))
	case !x509.NewCertPool().AppendCertsFromPEM(text):
		r.refuse(v, "write the path of a file with lines -----BEGIN CERTIFICATE-----", "%s holds no certificate in PEM form", quote(file))
	}
}

// clientFiles is the client certificate of a check.
type clientFiles struct {
	at               value
	certificate, key string
}

// check rejects files that are not a certificate and its key.
func (f clientFiles) check(c permissionChecker) {
	if _, err := tls.LoadX509KeyPair(f.certificate, f.key); err != nil {
		c.refuse(f.at, "both must be in PEM form, the key without a password, and belong to the user that runs vipd",
			"cannot be used with the key %s: %v", quote(f.key), err)
	}
}

// addressesHint returns a hint that lists the candidates for node.address. VIPs
// are omitted, even if they are currently bound here.
func (h host) addressesHint(c *Config) string {
	var usable []string
	for _, ip := range h.addresses {
		floats := slices.ContainsFunc(c.All(), func(group *Config) bool { return group.isVIP(ip) })
		if problem, _ := BadNodeAddress(ip); problem == "" && !floats && !slices.Contains(usable, ip.String()) {
			usable = append(usable, ip.String())
		}
	}
	if len(usable) == 0 {
		return "this host has no address yet that its peers could reach"
	}
	return "this host has " + strings.Join(usable, ", ")
}

func (h host) linkHint(name string) string {
	var names []string
	for name := range h.links {
		names = append(names, name)
	}
	slices.Sort(names)
	if known, ok := hint.Nearest(name, names); ok {
		return fmt.Sprintf("did you mean %s?", known)
	}
	return "this host has " + strings.Join(names, ", ")
}

// bounded runs an examination of path, and rejects the path if its file system does not respond.
func (c permissionChecker) bounded(v value, path string, examine func(permissionChecker)) {
	own := c // examine may outlive this call
	own.reader = &reader{source: c.source, prevents: c.prevents, group: c.group}
	own.reported = maps.Clone(c.reported)
	if err := c.guard.Do(path, *c.timeout, func() { examine(own) }); err != nil {
		*c.timeout = 500 * time.Millisecond // many scripts may be on the same share
		c.refuse(v, hint.Of(err), "%v", err)
		return
	}
	maps.Copy(c.reported, own.reported)
	for _, p := range own.problems {
		c.addOnce(p) // all hooks have the same user
	}
}

// script rejects a script that must not or cannot run as the user called name, which is written at as.
func (c permissionChecker) script(h host, v value, command []string, route scriptrunner.Route, as value, name string) {
	c.bounded(v, command[0], func(c permissionChecker) {
		if taken, err := route.Vet(); !taken {
			c.command(v, command, h.account(c.reader, as, name))
		} else if err != nil {
			c.refuse(v, hint.Of(err), "%v", err)
		}
	})
}

// command rejects a program that cannot be executed (execve(2)), and a program
// or script that untrusted users could modify. [scriptrunner.Operands] says which
// arguments count as scripts.
func (c permissionChecker) command(v value, command []string, as program.User) {
	var more []uint32
	if as.Credential != nil {
		more = []uint32{as.Credential.Uid}
	}
	if c.executable(v, command[0]) {
		c.file(v, command[0], more...)
	}
	for _, operand := range scriptrunner.Operands(command) {
		c.file(v, operand, more...)
	}
}

func (c permissionChecker) executable(v value, file string) bool {
	err := program.Runnable(file)
	if err != nil {
		c.refuse(v, hint.Of(err), "%v", err)
	}
	return err == nil
}
