package kernel

import (
	"strings"

	"go.uber.org/zap"

	"github.com/vipd/vipd/vip"
)

// This file removes VIPs from the interfaces. Another program may have added a copy of a VIP, for example to lo. While
// the gate works, it blocks that copy too, so the copy is left alone. Without a working gate it would make this host
// answer for the VIP, and is removed with the rest.

// Unbind removes the VIPs, and then their routes and rules. Another program's copy of a VIP stays as long as the gate
// blocks it.
func (k *Linux) Unbind() error { return k.unbindWithRoutes(k.Broken() == nil) }

// unbindWithRoutes is Unbind. gated says whether the gate is in effect.
func (k *Linux) unbindWithRoutes(gated bool) error {
	defer k.routes.Remove()
	if gated {
		return k.UnbindGated()
	}
	return k.Binder.Unbind()
}

// Present lists the VIPs that Unbind would remove. It logs the copies that stay, whenever they change.
func (k *Linux) Present() ([]string, error) {
	if k.Broken() != nil {
		return k.Binder.Present()
	}
	copies, rest, err := k.Copies()
	if err != nil {
		return nil, err
	}
	now := strings.Join(copies, ", ")
	was := k.copies.Swap(&now)
	if now != "" && (was == nil || *was != now) {
		k.log.Info("another program has a VIP on another interface; it stays, and the gate blocks it unless this host holds", zap.String("addresses", now))
	}
	return rest, nil
}

// Foreign lists what makes this host answer for a VIP whenever the gate is away.
func (k *Linux) Foreign() ([]string, error) { return k.ForeignUngated() }

// unbindChanged removes the VIPs that next lacks or has in another form, and resets the connections of those it lacks.
func (k *Linux) unbindChanged(before, next vip.Config) error {
	changed := before.Without(next)
	// The gate is about to stop covering the VIPs that go entirely, so no copy of them may rely on it.
	if gone := vip.NewBinder(removed(changed, next)); len(gone.Config().Addresses) > 0 {
		if err := k.reset(gone, nil); err != nil {
			k.log.Warn("cannot reset the connections to the removed VIPs", zap.Error(err))
		}
		if err := gone.UnbindUngated(); err != nil {
			return err
		}
	}
	return vip.NewBinder(changed).UnbindGated()
}
