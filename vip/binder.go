package vip

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/vip/lan"
)

// This file binds the VIPs, which means adding them to their interfaces, and unbinds them. Binding does not make the
// VIPs exclusive; the gate does. The caller must bind only behind an armed gate, and unbind before it removes that
// gate.
//
// A VIP is bound with a limited lifetime. So the kernel removes it some time after a daemon has died, even from a host
// whose gate has been bypassed since.

// Binder adds the VIPs to their interfaces and removes them. The kernel's state
// decides whether a VIP is bound, whatever the Binder did before.
type Binder struct {
	// cfg is replaced as a whole, so that a reload may change it while another method runs.
	cfg     atomic.Pointer[Config]
	renewal atomic.Pointer[renewal] // the last one; nil if the kernel's state is unknown
	// stations caches the result of [Binder.RecallStations].
	stations atomic.Pointer[stationsAt]
	// announced counts the announcements that were sent.
	announced atomic.Uint64
	dumps     *dumps // connection dumps, which several Binders may share
}

// NewBinder returns a Binder for cfg.Addresses. It does not touch the kernel.
func NewBinder(cfg Config) *Binder {
	b := &Binder{dumps: new(dumps)}
	b.Set(cfg)
	return b
}

// ListWith makes b share its connection dumps with other, so that one dump
// serves all groups when many lose their leases at once. Call it before any
// other method.
func (b *Binder) ListWith(other *Binder) { b.dumps = other.dumps }

// Set replaces the configuration. It does not touch the kernel.
func (b *Binder) Set(cfg Config) { b.cfg.Store(&cfg) }

// Config returns the current configuration.
func (b *Binder) Config() Config { return *b.cfg.Load() }

// Bind adds every VIP to its interface with a lifetime of validFor, rounded up
// to whole seconds. The kernel then removes the VIP unless Bind or Renew is
// called again. Bind is idempotent. After an error some VIPs may be bound; the
// error names the first one that is not, its interface and, where possible, the
// remedy.
//
// For IPv4, valid_lft and preferred_lft are equal. An IPv6 VIP gets
// preferred_lft 0 (RFC 4862 §5.5.4): it answers as usual, but is not selected
// as the source of this host's own connections (RFC 6724 §5, rule 3), which
// would break when it moves. It also skips duplicate address detection
// (IFA_F_NODAD), since the lease already guarantees that no other host has it.
//
// Bind adds a VIP without a route (IFA_F_NOPREFIXROUTE), and as a host address,
// /32 or /128, if the host has its own address in that subnet; see prefix.go.
// [networkRoute] provides the route for a shorter prefix.
func (b *Binder) Bind(validFor time.Duration) error {
	p, err := planFor(b.cfg.Load(), validFor, validFor, nil)
	if err != nil {
		return err
	}
	_, err = p.apply()
	return err
}

func cannotBind(a Address, err error) error {
	return fmt.Errorf("bind %s on %s: %w", a.Prefix, a.Interface, explainNetlink(err))
}

// Bindable returns an error for the foreseeable reasons why Bind would fail: an
// interface that is missing or down, or has IPv6 disabled. It changes nothing
// and costs one netlink request per interface.
func (b *Binder) Bindable() error {
	links := make(usableLinks)
	for _, a := range b.Config().Addresses {
		if _, err := links.of(a); err != nil {
			return cannotBind(a, err)
		}
	}
	return nil
}

// desired returns the kernel's representation of a VIP as a host address, as `ip address show`
// would list it.
func desired(a Address, link, seconds int) (netlink.Addr, error) {
	scope, err := scopeOf(a.Scope)
	if err != nil {
		return netlink.Addr{}, err
	}
	ip := a.Prefix.Addr()
	addr := netlink.Addr{
		LinkIndex:   link,
		IPNet:       ipNetOf(hostPrefix(a.Prefix)),
		Flags:       unix.IFA_F_NOPREFIXROUTE,
		Label:       a.Label,
		Scope:       int(scope),
		ValidLft:    seconds,
		PreferedLft: seconds,
	}
	if ip.Is6() {
		addr.Flags |= unix.IFA_F_NODAD
		addr.PreferedLft = 0
	}
	return addr, nil
}

func scopeOf(name string) (netlink.Scope, error) {
	switch name {
	case "", "global":
		return netlink.SCOPE_UNIVERSE, nil
	case "link":
		return netlink.SCOPE_LINK, nil
	case "host":
		return netlink.SCOPE_HOST, nil
	}
	return 0, fmt.Errorf("scope %q is not one of global, link, host", name)
}

// usableLinks caches the interface lookups of one call.
type usableLinks map[usage]usable

// usage is the key of a lookup: an interface may be able to carry IPv4 and not IPv6.
type usage struct {
	link string
	is6  bool
}

// usable is an interface that can carry a VIP.
type usable struct {
	index int
	table uint32 // its routing table, see tableOf
}

func (l usableLinks) of(a Address) (usable, error) {
	as := usage{a.Interface, a.Prefix.Addr().Is6()}
	if link, known := l[as]; known {
		return link, nil
	}
	link, err := usableLink(a)
	if err != nil {
		return usable{}, err
	}
	table, err := tableOf(link)
	if err != nil {
		return usable{}, fmt.Errorf("find the VRF of the interface: %w", err)
	}
	l[as] = usable{link.Attrs().Index, table}
	return l[as], nil
}

// usableLink looks up a VIP's interface, and fails if that cannot carry it.
func usableLink(a Address) (netlink.Link, error) {
	link, err := netlink.LinkByName(a.Interface)
	if _, missing := errors.AsType[netlink.LinkNotFoundError](err); missing {
		return nil, hint.Add(errors.New("this host has no such interface"), "`ip link` lists the interfaces; the name is set in the configuration, under vip")
	}
	if err != nil {
		return nil, fmt.Errorf("find the interface: %w", err)
	}
	if link.Attrs().Flags&net.FlagUp == 0 {
		return nil, hint.Add(errors.New("the interface is down"), "ip link set "+a.Interface+" up")
	}
	if a.Prefix.Addr().Is6() && !hasIPv6(link.Attrs().Name) {
		return nil, hint.Add(errors.New("IPv6 is disabled on this interface"),
			"sysctl net.ipv6.conf."+strings.ReplaceAll(link.Attrs().Name, ".", "/")+".disable_ipv6=0")
	}
	return link, nil
}

// hasIPv6 reports whether IPv6 is enabled on an interface (ip-sysctl,
// disable_ipv6). It never is on a kernel without IPv6.
func hasIPv6(link string) bool { return sysctl("ipv6/conf/"+link+"/disable_ipv6") == "0" }

// Unbind removes the VIPs from all interfaces, whatever their prefix length and
// whoever added them. It removes nothing else, and an IPv6 link-local address
// only from its own interface. Unbind is idempotent and verifies the result in
// the kernel: if it returns nil, none of the VIPs is left.
func (b *Binder) Unbind() error {
	return b.unbindExcept(func(netlink.Addr) bool { return false })
}

func (b *Binder) unbindExcept(stays func(netlink.Addr) bool) error {
	b.renewal.Store(new(renewal))
	_, err := unbind(zoned(b.Config()), stays)
	return err
}

// unbind is like Unbind for arbitrary addresses, except where stays says so. It returns those that it
// has removed.
func unbind(addrs []netip.Addr, stays func(netlink.Addr) bool) (removed []netip.Addr, err error) {
	found, err := present(addrs)
	found = slices.DeleteFunc(found, stays)
	if err != nil || len(found) == 0 {
		return nil, err
	}
	var problems []error
	requests := make([]*nl.NetlinkRequest, 0, len(found))
	for _, addr := range found {
		// Removing the primary address of a subnet would take the subnet's other addresses with it.
		if err := keepSecondaries(addr); err != nil {
			problems = append(problems, fmt.Errorf("unbind %s: %w", describe(addr), explainNetlink(err)))
		}
		requests = append(requests, addressRequest(unix.RTM_DELADDR, 0, addr))
		removed = append(removed, prefixOf(addr).Addr())
	}
	answers, err := transact(requests)
	if err != nil {
		return nil, fmt.Errorf("unbind: %w", explainNetlink(err))
	}
	for i, err := range answers {
		if err != nil {
			problems = append(problems, fmt.Errorf("unbind %s: %w", describe(found[i]), explainNetlink(err)))
		}
	}
	// The kernel's state decides, and not its answers: a deletion also fails if the address has just expired.
	left, err := present(addrs)
	if err != nil {
		return nil, err
	}
	left = slices.DeleteFunc(left, stays)
	if len(left) > 0 {
		return nil, errors.Join(append(problems, fmt.Errorf("unbind: %s is still there", describe(left[0])))...)
	}
	return removed, nil // any address that could not be deleted was already gone
}

// Present lists the VIPs that are on any interface of this host, whatever their
// prefix length and whoever added them. An entry reads "192.0.2.100/24 on
// eth0".
func (b *Binder) Present() ([]string, error) {
	found, err := present(zoned(b.Config()))
	texts := make([]string, 0, len(found))
	for _, addr := range found {
		texts = append(texts, describe(addr))
	}
	return texts, err
}

// Bound asks the kernel whether every VIP is on its interface in a form that
// Bind adds.
func (b *Binder) Bound() (bool, error) {
	found, err := present(zoned(b.Config()))
	if err != nil {
		return false, err
	}
	bound := make(map[place]bool, len(found))
	links := make(map[string]int)
	for _, addr := range found {
		if p := prefixOf(addr); p.IsSingleIP() || lan.HasVIPForm(addr) {
			bound[place{addr.LinkIndex, hostPrefix(p)}] = true
		}
	}
	for _, a := range b.Config().Addresses {
		if _, known := links[a.Interface]; !known {
			link, err := netlink.LinkByName(a.Interface)
			if _, missing := errors.AsType[netlink.LinkNotFoundError](err); missing {
				return false, nil
			}
			if err != nil {
				return false, fmt.Errorf("find interface %s: %w", a.Interface, explainNetlink(err))
			}
			links[a.Interface] = link.Attrs().Index
		}
		if !bound[place{links[a.Interface], hostPrefix(a.Prefix)}] {
			return false, nil
		}
	}
	return true, nil
}

// present lists the kernel's entries for the addresses, on any interface and
// with any prefix length. A link-local address counts only on its zone's
// interface; without a zone, as in a label, only where vipd has bound it.
func present(addrs []netip.Addr) ([]netlink.Addr, error) {
	if len(addrs) == 0 {
		return nil, nil
	}
	var family uint8 // both
	if !slices.ContainsFunc(addrs, netip.Addr.Is6) {
		family = unix.AF_INET
	}
	unzoned := make([]netip.Addr, 0, len(addrs))
	for _, ip := range addrs {
		unzoned = append(unzoned, ip.WithZone(""))
	}
	all, err := netstate.Addresses(family, 0, among(unzoned))
	if err != nil {
		return nil, fmt.Errorf("list addresses: %w", explainNetlink(err))
	}
	wanted := onLink(addrs)
	anywhere := among(addrs)
	return slices.DeleteFunc(all, func(addr netlink.Addr) bool {
		ip := prefixOf(addr).Addr()
		return !wanted(ip, addr.LinkIndex) && !(anywhere(ip) && isLeased(addr))
	}), nil
}

// place identifies an address in the kernel.
type place struct {
	link   int
	prefix netip.Prefix
}

func placeOf(addr netlink.Addr) place { return place{addr.LinkIndex, prefixOf(addr)} }

func hostPrefix(p netip.Prefix) netip.Prefix { return netip.PrefixFrom(p.Addr(), p.Addr().BitLen()) }

func ipNetOf(p netip.Prefix) *net.IPNet {
	return &net.IPNet{IP: p.Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())}
}

// prefixOf converts a netlink address, or returns the zero Prefix if it is not
// an IP address.
func prefixOf(addr netlink.Addr) netip.Prefix {
	if addr.IPNet == nil {
		return netip.Prefix{}
	}
	ip, _ := netip.AddrFromSlice(addr.IP)
	bits, _ := addr.Mask.Size()
	return netip.PrefixFrom(ip, bits)
}

func describe(addr netlink.Addr) string {
	link, err := netlink.LinkByIndex(addr.LinkIndex)
	if err != nil {
		return fmt.Sprintf("%s on link %d", prefixOf(addr), addr.LinkIndex)
	}
	return fmt.Sprintf("%s on %s", prefixOf(addr), link.Attrs().Name)
}
