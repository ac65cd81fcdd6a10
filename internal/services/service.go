// Package services runs the systemd units and OCF resources of a group on its holder, and keeps them stopped
// elsewhere.
//
// Both kinds are called items, and the key services lists them in the order of their start. Each item may depend on all
// before it. A [Manager] runs the list of one group: it starts and stops the items, and reports for each whether it may
// be running, which is what other hosts wait for. Start reading at manager.go.
package services

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/services/mount"
	"github.com/vipd/vipd/internal/services/ocf"
	"github.com/vipd/vipd/internal/services/systemd"
)

// Service is one item of the configuration key services. Its methods answer what depends on its kind. So a new kind
// needs its answers in this file, an [Item], a case in [Manager.define], and its keys and their parser in config.
type Service struct {
	// Unit is the full name of a systemd unit, or the name of the OCF resource.
	Unit string
	// OCF is nil for a unit. A resource has timeouts of its own.
	OCF *ocf.Resource
	// StartTimeout and StopTimeout limit the wait for systemd's job. Without a StartTimeout, only the unit's own limit
	// ends a start that is wanted.
	StartTimeout, StopTimeout time.Duration
	// RestartTimeout limits the time that systemd's Restart= may take to bring the unit back.
	RestartTimeout time.Duration
	// RestartIsLimited says that the file sets RestartTimeout. The default does not end a start that systemd has begun.
	RestartIsLimited bool
	// Liveness is where the unit serves its clients. With it, the unit is killed if it freezes. It may be the zero value.
	Liveness netip.AddrPort
}

// jobTimeout exceeds systemd's default of 90 s, so that the unit's own settings apply first.
const jobTimeout = 2 * time.Minute

// Default returns the service of a unit with the default timeouts.
func Default(unit string) Service {
	return Service{Unit: unit, StopTimeout: jobTimeout, RestartTimeout: 10 * time.Second}
}

// StartLimit returns for how long after its beginning a start of the unit can hold up a stop.
func (s Service) StartLimit() time.Duration { return cmp.Or(s.StartTimeout, jobTimeout) }

// IsUnit reports whether systemd runs the item.
func (s Service) IsUnit() bool { return s.OCF == nil }

// isOCF reports whether the item is an OCF resource.
func (s Service) isOCF() bool { return s.OCF != nil }

// Same reports whether two items differ at most in their timeouts and their check level.
func (s Service) Same(other Service) bool { return s.Unit == other.Unit && s.OCF.Same(other.OCF) }

// Identity returns lines that are equal for items that are the [Service.Same]. `vipd restart` compares them, so they
// must not change between releases. They would let a reader test guesses of a secret, so they are not for output.
func (s Service) Identity() []string {
	if s.OCF != nil {
		return []string{"unit " + s.Unit, "ocf " + s.OCF.Digest()}
	}
	return []string{"unit " + s.Unit}
}

// Exclusive reports whether the item must never run on two hosts, so that each start must be on record even without
// fencing. That holds for mounts, swap space and OCF resources, which commonly use a shared disk.
func (s Service) Exclusive() bool {
	return s.OCF != nil || strings.HasSuffix(s.Unit, ".mount") || strings.HasSuffix(s.Unit, ".swap")
}

// Mount returns what the item mounts, as far as that is known, and whether it is a mount at all. ofUnits is what
// systemd has said about the mount units, and may be nil.
func (s Service) Mount(ofUnits map[string]mount.Source) (mount.Source, bool) {
	if s.OCF != nil {
		return s.OCF.Mount()
	}
	return ofUnits[s.Unit], systemd.IsMountUnit(s.Unit)
}

// sharingUnit matches the web servers, proxies and boot servers that commonly use one share from several hosts.
var sharingUnit = regexp.MustCompile(`^(apache2|caddy|haproxy|httpd|lighttpd|nginx|` +
	`php[0-9.]*-fpm|tftp|tftpd-hpa|varnish)(@.*)?\.(service|socket)$`)

// ToleratesSharing reports whether two instances of the item are known to be harmless on one network file system.
func (s Service) ToleratesSharing() bool {
	if s.OCF != nil {
		return s.OCF.ToleratesSharing()
	}
	return sharingUnit.MatchString(s.Unit)
}

// Timing returns the limits of a start, a stop and the monitor that verifies each, if the item has one. advised
// completes those of an agent.
func (s Service) Timing(advised func(*ocf.Resource) ocf.Timing) ocf.Timing {
	if s.OCF != nil {
		return advised(s.OCF)
	}
	return ocf.Timing{Start: s.StartLimit(), Stop: s.StopTimeout}
}

// Params returns the item's parameters, whose values may be secret. The caller must not change them.
func (s Service) Params() map[string]string {
	if s.OCF != nil {
		return s.OCF.Params
	}
	return nil
}

// agent returns the name of the item's agent, or "".
func (s Service) agent() string {
	if s.OCF != nil {
		return s.OCF.Agent()
	}
	return ""
}

// Describe returns the item's settings, without its name and its parameters.
func (s Service) Describe(format func(time.Duration) string) string {
	if s.IsUnit() {
		text := "stop_timeout " + format(s.StopTimeout)
		if s.StartTimeout > 0 {
			text = "start_timeout " + format(s.StartTimeout) + ", " + text
		}
		if s.RestartIsLimited || s.RestartTimeout != Default(s.Unit).RestartTimeout {
			text += ", restart_timeout " + format(s.RestartTimeout)
		}
		if s.Liveness.IsValid() {
			text += ", liveness " + s.Liveness.String()
		}
		return text
	}
	text := "ocf " + s.OCF.Agent()
	t := s.OCF.Timing
	keys := []string{"start_timeout", "stop_timeout", "monitor_timeout", "interval"}
	for i, d := range []time.Duration{t.Start, t.Stop, t.Monitor, t.Interval} {
		if d > 0 {
			text += fmt.Sprintf(", %s %s", keys[i], format(d))
		}
	}
	if s.OCF.CheckLevel > 0 {
		text += ", check_level " + strconv.Itoa(s.OCF.CheckLevel)
	}
	return text
}

// Validate returns the warnings of an item's agent, if it has one. first says that no other item starts before it.
func Validate(ctx context.Context, agents ocf.Runner, s Service, first bool) []diag.Diagnostic {
	if s.OCF != nil {
		return ocf.Validate(ctx, agents, s.OCF, first)
	}
	return nil
}

// Systemd is the service manager of a host. [systemd.Bus] implements it, and describes the methods.
type Systemd interface {
	State(ctx context.Context, unit string) (systemd.State, error)
	Watch(ctx context.Context, unit string, report func(systemd.State, error))
	Start(ctx context.Context, unit string) error
	Stop(ctx context.Context, unit string, spare ...string) error
	ResetFailed(ctx context.Context, unit string) error
	ControlGroups(ctx context.Context, unit string) ([]string, error)
	IsFrozen(ctx context.Context, groups []string, span time.Duration) bool
	Traffic(ports []uint16) (netstate.Traffic, error)
	Kill(ctx context.Context, unit string) error
	Inspect(ctx context.Context, unit string) (systemd.Definition, error)
	Listeners(ctx context.Context, unit string) (found []netstate.Listener, known bool, err error)
	Sockets() ([]netstate.Listener, error)
	Needs(ctx context.Context, unit string) (systemd.Needs, error)
	IsLeftOutOfBoot(ctx context.Context, unit string) (bool, error)
	ShuttingDown(ctx context.Context) bool
	Upgrading() bool
}
