package vip

import (
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// Each renewal of a lifetime is an RTM_NEWADDR event for all programs on the host. Some then scan the interfaces, and
// ntpd binds no new address until the events pause.
const (
	// quietInterval is the time between two renewals of a long lifetime.
	quietInterval = time.Minute
	// QuietExtension makes a lifetime long enough that [Binder.Renew] renews it only once a minute. What is left of it
	// then exceeds the lifetime without the extension.
	QuietExtension = quietInterval + 10*time.Second
)

// renewal is what Renew resends while nothing changes.
type renewal struct {
	order
	planned     []binding // all VIPs, also those that the order leaves alone
	cfg         *Config   // nil after Unbind
	validFor    time.Duration
	changeCount uint64    // the change counter of Changes before the order was built
	until       time.Time // when the kernel's state must be looked up again
}

// Renew is like Bind, for a caller that runs Watch and rebinds the same VIPs every second. If validFor exceeds
// [QuietExtension], it leaves a VIP alone for a minute after each renewal, even one by another process.
//
// It looks up the interfaces only if changes has seen something since the last call, the last lookup is 20 s old, or a
// long lifetime is about to be renewed. Otherwise it costs at most one system call per hundred addresses, plus a few.
func (b *Binder) Renew(validFor time.Duration, changes *Changes) (err error) {
	now := time.Now()
	next := renewal{cfg: b.cfg.Load(), validFor: validFor, changeCount: changes.count.Load(), until: now.Add(fullCheckInterval)}
	last := b.renewal.Load()
	unchanged := last != nil && last.cfg == next.cfg && last.validFor == validFor && last.changeCount == next.changeCount
	if unchanged && now.Before(last.until) && last.apply() == nil {
		return nil
	}
	if last != nil {
		next.planned = last.planned
	}
	if validFor > QuietExtension {
		unbound := last != nil && last.cfg == nil
		err = next.renewDue(unbound)
	} else {
		err = next.renewAll()
	}
	if err != nil {
		b.renewal.Store(nil)
		return err
	}
	b.renewal.Store(&next)
	return nil
}

// renewAll binds all VIPs, and keeps that order.
func (r *renewal) renewAll() error {
	p, err := planFor(r.cfg, r.validFor, r.validFor, r.planned)
	if err != nil {
		return err
	}
	r.planned = p.bindings
	r.order, err = p.apply()
	return err
}

// renewDue binds the VIPs that are missing or a minute old, and keeps an order for the routes alone. Those need no
// extension, since their renewal causes no event. With unbound, all VIPs are known to be missing.
func (r *renewal) renewDue(unbound bool) error {
	p, err := planFor(r.cfg, r.validFor, r.validFor-QuietExtension, r.planned)
	if err != nil {
		return err
	}
	r.planned = p.bindings
	var fresh map[place]time.Duration
	if !unbound {
		fresh = freshPlaces(*r.cfg, r.validFor)
	}
	for _, left := range fresh {
		if due := time.Now().Add(left); due.Before(r.until) {
			r.until = due
		}
	}
	due := p.without(func(addr netlink.Addr) bool {
		_, isFresh := fresh[placeOf(addr)]
		return isFresh
	})
	r.order = order{routes: p.routes}
	if _, err := due.apply(); err == nil || len(fresh) == 0 {
		return err
	}
	_, err = p.apply() // the source of a route may have been removed since the lookup
	return err
}

// freshPlaces returns the VIPs that were bound for about validFor within the last minute, and for how much longer that
// is certain to be so. If the kernel does not tell, none is fresh.
func freshPlaces(cfg Config, validFor time.Duration) map[place]time.Duration {
	found, _ := present(zoned(cfg))
	fresh := make(map[place]time.Duration, len(found))
	for _, addr := range found {
		if addr.Flags&unix.IFA_F_PERMANENT != 0 {
			continue
		}
		age := time.Duration(wholeSeconds(validFor)-addr.ValidLft) * time.Second // the kernel rounds it down
		if age.Abs() < quietInterval {
			fresh[placeOf(addr)] = quietInterval - age - time.Second
		}
	}
	return fresh
}
