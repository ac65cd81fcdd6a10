package daemon

import (
	"context"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/heartbeat"
	"github.com/vipd/vipd/election/peerport"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/cloud"
	"github.com/vipd/vipd/internal/cloud/azure"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/kernel"
	"github.com/vipd/vipd/internal/daemon/preflight"
	"github.com/vipd/vipd/internal/daemon/readiness"
	"github.com/vipd/vipd/internal/daemon/thirdvote"
	"github.com/vipd/vipd/internal/fence/watchdog"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/keepalived/cutover"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
	"github.com/vipd/vipd/vip/route"
)

// linuxHost is what the groups of a real host share. The default group completes its HostConfig for each session.
type linuxHost struct {
	HostConfig
	process *linuxProcess
	clouds  cloud.Opener
	checks  health.Shared
	log     *zap.Logger
}

// linuxMachine returns the real machine, and watches its resources until ctx is done.
func linuxMachine(ctx context.Context, cfg *config.Config, dog watchdog.Kernel, log *zap.Logger) Machine {
	capacity := new(readiness.Capacity)
	go capacity.Run(ctx, cfg.DataDir)                         // not awaited: it may hang with the disk
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // see [Machine.Boot] for an empty one
	m := Machine{
		ID:        datadir.MachineID(),
		Boot:      strings.TrimSpace(string(boot)),
		Now:       kernel.Boottime,
		TimeOfDay: time.Now,
		Alarm:     heartbeat.KernelAlarm,
		Watchdog:  dog,
		Shortages: capacity.Diagnostics,
		Files:     os.DirFS("/"),
		Probes: func(c *config.Config) []hostreport.Probe {
			return []hostreport.Probe{hostreport.DataDir(c.Node.Name, c.DataDir), hostreport.Descriptors(c.Node.Name)}
		},
	}
	if m.ID == "" {
		log.Warn(preflight.ErrNoMachineID.Error(), zap.String("hint", hint.Of(preflight.ErrNoMachineID)))
	}
	if cfg.ScheduledEvents {
		m.Azure = azure.NewMetadata()
	}
	return m
}

// linuxPeers returns the real connections to the other voters, without a listener. A reload may change the credentials
// of the store in settings.
func linuxPeers(cfg *config.Config, settings *atomic.Pointer[config.Config]) Peers {
	stores := &thirdvote.Stores{File: func() string { return settings.Load().Witness.CredentialsFile }}
	return Peers{
		Dial:     peerport.DialFrom(cfg.Node.Address.Addr()),
		Wire:     peerWire(cfg),
		Store:    stores.Object,
		TryStore: stores.Try,
		Resolve:  vip.ResolvePeers,
		LostSize: lan.LostSize,
	}
}

func linuxNetwork() Network {
	return Network{
		Links:          lan.Linux{},
		Owners:         func(c vip.Config) ([]vip.Owner, error) { return vip.NewBinder(c).Owners(vip.Questions) },
		Contest:        vip.Contest,
		Served:         vip.Served,
		AwaitSender:    lan.AwaitSender,
		ProbeOnce:      health.Once,
		WatchProbe:     health.Watch,
		WatchClaimants: vip.WatchClaimants,
		StaticRoutes:   route.Static,
		DialService: func(ctx context.Context, address string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", address)
		},
	}
}

// peerWire secures the peer port. Outside a cluster, it also tells keepalived's master whether `vipd cutover` has
// replaced keepalived here.
func peerWire(cfg *config.Config) trust.Wire {
	describe := func() cutover.Answer {
		origin, _ := cutover.OriginFileOf(cfg.File).Read() // without it, any VRRP counts as keepalived's
		return cutover.Answer{
			Name: cfg.Node.Name, Detect: cfg.Detect, Witness: cfg.Node.Witness,
			Unfinished: cutover.TrialOf(cfg.Socket).IsOn() || (cutover.SpeaksVRRP() && !origin.OtherVRRP),
		}
	}
	return cutover.Wire{Wire: trust.TLS{Now: time.Now}, Dial: peerport.DialFrom(cfg.Node.Address.Addr()), Describe: describe}
}
