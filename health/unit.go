package health

import (
	"context"
	"fmt"

	"github.com/coreos/go-systemd/v22/dbus"
)

// Unit checks that a systemd unit is active, as systemctl is-active does. A
// reloading unit counts as active.
type Unit struct {
	// Name is the full name, for example "apache2.service".
	Name string
}

// try opens a new connection to the system bus or, for root without a bus,
// directly to systemd. The connection is closed when ctx is done.
func (u Unit) try(ctx context.Context) error {
	systemd, err := dbus.NewWithContext(ctx)
	if err != nil {
		return fmt.Errorf("connect to systemd: %w", err)
	}
	defer systemd.Close()
	state, err := u.property(ctx, systemd, "ActiveState")
	if err != nil {
		return err
	}
	switch state {
	case "active", "reloading", "refreshing":
		return nil
	}
	// A unit without a file is inactive as well.
	if loaded, err := u.property(ctx, systemd, "LoadState"); err == nil && loaded == "not-found" {
		return fmt.Errorf("%s does not exist", u)
	}
	return fmt.Errorf("%s is %s", u, state)
}

// property returns a property of the unit (org.freedesktop.systemd1(5)).
func (u Unit) property(ctx context.Context, systemd *dbus.Conn, property string) (string, error) {
	answer, err := systemd.GetUnitPropertyContext(ctx, u.Name, property)
	if err != nil {
		return "", fmt.Errorf("ask systemd about %s: %w", u, err)
	}
	text, ok := answer.Value.Value().(string)
	if !ok {
		return "", fmt.Errorf("ask systemd about %s: %s is %v, not a text", u, property, answer.Value)
	}
	return text, nil
}
