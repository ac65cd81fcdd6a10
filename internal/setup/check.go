package setup

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services/liveness"
	"github.com/vipd/vipd/internal/wait"
)

// This file adds the key liveness to the units, because systemd does not notice a service that hangs. The first host looks
// at the running services. The others take its result from the cluster, so that all have the same.

const (
	// startTimeout is how long the first host waits for the start of a service, on top of detect.
	startTimeout = 15 * time.Second
	// portTimeout is how long a service that has just started may take to open its port.
	portTimeout  = 3 * time.Second
	pollInterval = 100 * time.Millisecond
)

// addLiveness runs on a new member. A failure only costs the checks.
func (s *setup) addLiveness(ctx context.Context, flags string) {
	s.plan.liveness = make(map[string]netip.AddrPort)
	var lines []string
	for _, name := range s.plan.services {
		if !strings.HasSuffix(name, ".service") {
			continue
		}
		at := s.findLiveness(ctx, name)
		if at.IsValid() {
			s.plan.liveness[name] = at
			lines = append(lines, "if "+name+" is stopped or frozen, vipd kills it and moves the VIP; if it is full, vipd only warns")
		} else if !s.Peer.IsValid() {
			lines = append(lines, "a hang of "+name+" will go unnoticed: vipd knows no check for it; "+
				"see \"Notice a service that hangs\" in /usr/share/doc/vipd/docs/services.md")
		}
	}
	if err := s.writeLiveness(ctx, flags); err != nil {
		s.Warn(diag.Diagnostic{Text: "a hang of the service will go unnoticed: " + err.Error(), Hint: "add liveness to its item in services, and run `vipd reload`"})
		return
	}
	s.changes = append(s.changes, lines...)
}

func (s *setup) writeLiveness(ctx context.Context, flags string) error {
	if len(s.plan.liveness) == 0 {
		return nil
	}
	if err := s.before.write(s.plan.text(flags)); err != nil {
		return err
	}
	if err := s.Daemon.Reload(ctx); err != nil {
		return errors.Join(err, s.before.write(s.text))
	}
	return nil
}

func (s *setup) findLiveness(ctx context.Context, name string) netip.AddrPort {
	if s.Peer.IsValid() {
		return liveness.AddressIn(s.Daemon.Checks(ctx), name)
	}
	if s.Listeners == nil || !s.awaitStart(ctx, name) {
		return netip.AddrPort{}
	}
	end := time.Now().Add(portTimeout)
	for {
		found, _, _ := s.Listeners(ctx, name) // without them there is no check
		if len(found) > 0 || time.Now().After(end) || !wait.Sleep(ctx, pollInterval) {
			return liveness.Find(name, found, s.plan.vips[0].prefix.Addr())
		}
	}
}

// awaitStart reports whether vipd starts a unit in time.
func (s *setup) awaitStart(ctx context.Context, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, startTimeout+s.plan.detect)
	defer cancel()
	for s.Run.systemctl(ctx, "is-active", name) != nil {
		if !wait.Sleep(ctx, pollInterval) {
			return false
		}
	}
	return true
}
