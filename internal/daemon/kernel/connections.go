package kernel

import (
	"errors"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/vip"
)

// This file ends the clients' TCP connections when the VIPs move, so that they reconnect at once instead of waiting for
// a timeout. A holder that leaves in time resets them itself. After a crash, the new holder sends each client a tickle
// ACK: the client answers it, and gets a reset in return.

// ResetConnections resets the connections to the VIPs, and blocks new ones
// until the next Bind: a client that reconnected immediately would hang once
// the VIPs are removed.
//
// It waits only while the gate is open, since the kernel walks all sockets of
// the host. Afterwards only the local service sees the reset. That still
// matters, or old connections would resume if the VIPs came back.
func (k *Linux) ResetConnections() error {
	binds := k.binds.Load()
	if g := k.gate.Load(); g != nil {
		g.StopAdmitting()
	}
	result := make(chan error)
	abandoned := make(chan struct{})
	defer close(abandoned)
	k.resetting.Go(func() {
		err := k.reset(k.Binder, func() bool { return k.binds.Load() != binds })
		select {
		case result <- err:
		case <-abandoned:
			if err != nil {
				k.log.Warn("cannot reset the connections to the VIPs", zap.String("error", hint.Text(err)))
			}
		}
	})
	for left := k.Deadline() - Boottime(); left > 0; left = k.Deadline() - Boottime() {
		select {
		case err := <-result:
			return err
		case <-time.After(time.Duration(left)):
		}
	}
	return nil
}

// prepareResets lists the connections in the background, once for all groups. The kernel then loads the modules for
// that, which would otherwise delay the first switchover and use up the time of its reset.
func (k *Linux) prepareResets(cfg vip.Config) {
	k.prepared.Do(func() {
		k.resetting.Go(func() { _, _ = vip.NewBinder(cfg).Connections() }) // a reset reports any lasting failure
	})
}

// reset ends the connections to the addresses of b; see [vip.Binder.ResetUnless]. Translated connections can be
// reset only through an open gate.
func (k *Linux) reset(b *vip.Binder, obsolete func() bool) error {
	var translated error
	var both sync.WaitGroup
	if k.Deadline() > Boottime() {
		both.Go(func() { translated = b.ResetTranslated() })
	}
	err := b.ResetUnless(obsolete)
	both.Wait()
	return errors.Join(err, translated)
}

// removed returns before with only the VIPs that next has in no form. One that is bound again with another label, prefix
// or interface keeps its connections.
func removed(before, next vip.Config) vip.Config {
	before.Addresses = slices.DeleteFunc(slices.Clone(before.Addresses), func(a vip.Address) bool {
		ip := a.Prefix.Addr()
		return slices.ContainsFunc(next.Addresses, func(b vip.Address) bool {
			return b.Prefix.Addr() == ip && (b.Interface == a.Interface || !ip.IsLinkLocalUnicast())
		})
	})
	return before
}

// Connections lists the connections of the clients.
func (k *Linux) Connections() ([]cluster.Connection, error) {
	found, err := k.Binder.Connections()
	list := make([]cluster.Connection, 0, len(found))
	for _, c := range found {
		list = append(list, cluster.Connection(c))
	}
	return list, err
}

// Tickle sends tickle ACKs, so that clients find out that their connections are
// gone.
func (k *Linux) Tickle(connections []cluster.Connection) error {
	list := make([]vip.Connection, 0, len(connections))
	for _, c := range connections {
		list = append(list, vip.Connection(c))
	}
	if g := k.gate.Load(); g != nil && g.Relay() != nil {
		return g.Relay().Tickle(k.Binder, list)
	}
	return k.Binder.Tickle(list)
}
