package route

import (
	"errors"
	"slices"

	"github.com/vishvananda/netlink"
	"go.uber.org/zap"
)

// defaultScope is the scope of an IPv4 default route with a gateway. The kernel treats default routes of one metric
// and scope as alternatives, and changes to the next whenever the ARP entry of a gateway is stale (fib_select_default
// in net/ipv4/fib_semantics.c). A scope of its own keeps vipd's route out of that rotation. In all else, such as the
// choice of a source address, 1 acts like global, which is 0.
const defaultScope netlink.Scope = 1

func (r Route) hasDefaultScope() bool {
	return r.to.Bits() == 0 && r.to.Addr().Is4() && r.hasGateway() && !r.global
}

// asGlobal returns r without [defaultScope], which is how earlier releases add and delete it.
func (r Route) asGlobal() Route {
	r.global = true
	return r
}

// HandOver leaves the installed routes in a form that any release can delete, for the next process of a restart.
// The Manager blocks until undo is called.
func (m *Manager) HandOver() (undo func()) {
	m.mu.Lock()
	routes := slices.DeleteFunc(slices.Clone(m.set.Routes), func(r Route) bool {
		err, tried := m.results[name(r)]
		return !r.hasDefaultScope() || !tried || err != nil
	})
	m.rescope(routes, func(k *kernel, r Route) error {
		if _, err := r.asGlobal().create(k); err != nil {
			return err
		}
		return r.delete(k)
	})
	return func() {
		defer m.mu.Unlock()
		m.rescope(routes, func(k *kernel, r Route) error {
			_, err := r.add(k)
			return err
		})
	}
}

// rescope applies a step of HandOver to each route. After a failure the route still works, in its other form.
func (m *Manager) rescope(routes []Route, step func(*kernel, Route) error) {
	if len(routes) == 0 {
		return
	}
	k, err := openKernel()
	if err == nil {
		defer k.Close()
		for _, r := range routes {
			err = errors.Join(err, step(k, r))
		}
	}
	if err != nil {
		m.log.Warn("cannot change the scope of a default route for the restart", zap.Error(err))
	}
}
