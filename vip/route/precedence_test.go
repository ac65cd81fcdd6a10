//go:build integration

package route

import (
	"testing"

	"go.uber.org/zap"
)

func TestADefaultRoutePassesBetweenReleases(t *testing.T) {
	const (
		global = "default via 192.0.2.1 dev eth0 proto 118"
		scoped = global + " scope 1"
		own    = "default via 192.0.2.1 dev eth0"
	)
	instance, set := network(t), setOf(t, "route default via 192.0.2.1")
	ip(t, "route add "+own, "route prepend "+global)
	m := NewManager(instance, set, zap.NewNop())
	must(t, m.Install())
	expect(t, "after a restart that has left a global route", []string{own, scoped})
	m.Remove()
	expect(t, "on a standby", []string{own})
	ip(t, "route prepend "+global)
	must(t, Clear(instance, set))
	expect(t, "after a crash that has left a global route", []string{own})
}
