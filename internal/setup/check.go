package setup

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services/systemd"
	"github.com/vipd/vipd/internal/wait"
)

// This file adds the key liveness to the units, because systemd does not notice a service that hangs. The first host looks
// at the running services. The others take its result from the cluster, so that all have the same.

const (
	// startTimeout is how long the first host waits until vipd begins to start a service, on top of detect.
	startTimeout = 15 * time.Second
	// slowTimeout is how long a unit may take to become active, and a well-known web server to open its port. Varnish
	// first compiles its VCL, and Tomcat loads a JVM.
	slowTimeout = time.Minute
	// portTimeout is how long another service may take to open its first socket. It may have none.
	portTimeout  = 15 * time.Second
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
			lines = append(lines, "if "+name+" is suspended, as by SIGSTOP, vipd kills it and moves the VIP; "+
				"if it has no free worker, vipd only warns")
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
	if err := s.before.private().write(s.plan.text(flags)); err != nil {
		return err
	}
	if err := s.Daemon.Reload(ctx); err != nil {
		return errors.Join(err, s.before.private().write(s.text))
	}
	return nil
}

// noteLiveness looks at a unit that still runs as the operator has started it, which saves the wait for its next start.
func (s *setup) noteLiveness(ctx context.Context, name string) {
	if s.Listeners == nil {
		return
	}
	found, _, _ := s.Listeners(ctx, name) // without them, findLiveness waits
	s.running[name] = systemd.FindLiveness(name, found, s.plan.vips[0].prefix.Addr())
}

func (s *setup) findLiveness(ctx context.Context, name string) netip.AddrPort {
	switch {
	case s.Peer.IsValid():
		return systemd.AddressIn(s.Daemon.Checks(ctx), name)
	case s.Listeners == nil || !s.awaitStart(ctx, name):
		return netip.AddrPort{}
	case s.running[name].IsValid():
		return s.running[name]
	}
	// A web server may open a port for its management first.
	isWebServer := systemd.IsWebServer(name)
	end := time.Now().Add(portTimeout)
	if isWebServer {
		end = time.Now().Add(slowTimeout)
	}
	for {
		found, _, _ := s.Listeners(ctx, name) // without them there is no check
		at := systemd.FindLiveness(name, found, s.plan.vips[0].prefix.Addr())
		isFinal := at.IsValid() || (len(found) > 0 && !isWebServer)
		if isFinal || time.Now().After(end) || !wait.Sleep(ctx, pollInterval) {
			return at
		}
	}
}

// awaitStart reports whether vipd starts a unit in time.
func (s *setup) awaitStart(ctx context.Context, name string) bool {
	began := time.Now()
	for s.Run.systemctl(ctx, "is-active", name) != nil {
		limit := startTimeout + s.plan.detect
		if u, _ := s.Run.unit(ctx, name); u["ActiveState"] == "activating" { // after an error it is not
			limit += slowTimeout
		}
		if time.Since(began) > limit || !wait.Sleep(ctx, pollInterval) {
			return false
		}
	}
	return true
}
