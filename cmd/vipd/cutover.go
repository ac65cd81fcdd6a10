package main

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/daemon"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/cutover"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/setup"
	"github.com/vipd/vipd/vip"
)

func cutoverCommand(o *options) *cobra.Command {
	c := &cobra.Command{
		Use:     "cutover [BACKUP…]",
		GroupID: groupHost,
		Short:   "Replace keepalived on this host, or return to it",
		Long: `Replace keepalived with vipd, once the file from vipd import is in place. Run it first
on each backup, without arguments. Then run it on the master with the IPs of all backups,
and the join command that it prints on each of them.

The master stays the master, and no notify script runs. vipd starts and passes its checks
while keepalived still serves; after a failure, keepalived goes on.

With --rollback, run it first on the holder and then on the other hosts. That removes
vipd's data, and the VIP is down until keepalived has taken it.`,
		Example: "  vipd cutover\n  vipd cutover 10.11.12.5\n  vipd cutover --rollback",
	}
	rollBack := c.Flags().Bool("rollback", false, "stop vipd for good, and start keepalived")
	c.RunE = func(c *cobra.Command, backups []string) error {
		d, err := o.cutoverDaemon(c)
		if err != nil {
			return err
		}
		lock, err := lockSetup("/run/systemd/system")
		if err != nil {
			return err
		}
		defer lock.Close()
		if *rollBack {
			return o.rollBack(c, d, backups)
		}
		return o.cutOver(c, d, backups)
	}
	return o.withOutputFlag(c)
}

func (o *options) cutoverDaemon(c *cobra.Command) (*cutoverDaemon, error) {
	cfg, err := config.Load(o.config)
	if err != nil {
		return nil, err
	}
	if file, _ := filepath.Abs(o.config); filepath.Dir(file) != filepath.Dir(config.DefaultFile) {
		return nil, control.UsageError("copy it to "+config.DefaultFile, "no unit reads %s", file)
	}
	if _, err := os.Stat("/run/systemd/system"); err != nil || os.Geteuid() != 0 {
		return nil, hint.New("a cutover needs root and systemd", "use sudo; without systemd, see \"Cut over\" in keepalived.md")
	}
	client := control.NewClient(cfg.Socket, config.Unit(cfg.Name))
	return &cutoverDaemon{setupDaemon: setupDaemon{defaults: cfg, client: client}, cfg: cfg, command: c}, nil
}

func (o *options) cutOver(c *cobra.Command, d *cutoverDaemon, backups []string) error {
	plan, err := d.check(c.Context(), backups)
	var changes []string
	if err == nil {
		changes, err = plan.Do(c.Context())
	}
	if found, _ := diag.Of(err); found.Code == diag.CodeSetupIncomplete {
		return err
	}
	if err != nil {
		refusal := control.ErrorOf(err)
		refusal.Details += "this host is as it was\n"
		return refusal
	}
	for _, change := range changes {
		c.PrintErrln(change)
	}
	if plan.IsMaster {
		c.PrintErrln(bootstrappedText(d.formed))
		return o.show(c, d.formed, d.formed.JoinCommand)
	}
	c.PrintErrln("this host takes over only once it has joined; now run on the master, with any other backups' IPs too:")
	return o.show(c, done{}, "vipd cutover "+d.cfg.Node.Address.Addr().String())
}

func (o *options) rollBack(c *cobra.Command, d *cutoverDaemon, args []string) error {
	if len(args) > 0 {
		return control.UsageError("run it on each host, the holder first", "--rollback takes no arguments")
	}
	changes, err := d.plan().RollBack(c.Context())
	if err != nil {
		return err
	}
	for _, change := range changes {
		c.PrintErrln(change)
	}
	if units := unitsOf(d.cfg); units != "" {
		c.PrintErrf("warning: vipd has stopped %s; unless keepalived's scripts start that, run `systemctl enable --now %[1]s`\n", units)
	}
	if !d.isMaster {
		return o.show(c, done{}, "this host is back with keepalived")
	}
	if err := d.await(c.Context(), "keepalived to take the VIP", d.checkKeepalivedHolds); err != nil {
		return err
	}
	return o.show(c, done{}, "keepalived has the VIP; now run this command on the other hosts")
}

// check returns the cutover for this host, or why it would fail. It changes nothing.
func (d *cutoverDaemon) check(ctx context.Context, backups []string) (plan setup.Cutover, err error) {
	if err := checkFitsCutover(d.cfg); err != nil {
		return plan, err
	}
	if err := daemon.Try(ctx, d.cfg); err != nil && !errors.Is(err, cutover.ErrForeignVIP) {
		return plan, err
	}
	bound, all := countBound(d.cfg)
	d.isMaster = bound > 0
	switch {
	case d.isMaster && bound < all:
		return plan, hint.New("keepalived has only some of the VIPs on this host",
			"run `systemctl stop keepalived` on one host, which moves its VIPs to another, and treat it as a backup")
	case d.isMaster && len(backups) == 0:
		return plan, control.UsageError("run `vipd cutover` on each backup first, and then here with their IPs", "this host is the master")
	case !d.isMaster && len(backups) > 0:
		return plan, control.UsageError("on a backup, omit the IPs", "keepalived does not have the VIP on this host")
	}
	for _, backup := range backups {
		if err := checkBackup(ctx, d.cfg, backup); err != nil {
			return plan, err
		}
	}
	for _, warning := range scriptWarnings(d.cfg) {
		d.command.PrintErrf("warning: %s\nhint: %s\n", warning, hint.Of(warning))
	}
	plan = d.plan()
	plan.Balancer, err = balancerFor(d.cfg)
	return plan, err
}

// checkFitsCutover refuses the settings with which vipd cannot run beside keepalived.
func checkFitsCutover(cfg *config.Config) error {
	switch {
	case len(cfg.Floating()) == 0:
		return control.UsageError("on a witness, run `systemctl enable --now vipd`, and join", "%s has no VIP", cfg.File)
	case len(cfg.Formation.Expect) > 0:
		return control.UsageError("remove it until all hosts have joined", "with the key cluster, any host might become the holder")
	case slices.ContainsFunc(cfg.All(), func(group *config.Config) bool { return len(group.Services) > 0 }):
		return control.UsageError("add it after the cutover, with `vipd reload`", "with the key services, vipd would stop them at its start")
	}
	return cfg.CheckHost()
}

// countBound counts the groups with VIPs, and those of them that another program has bound on this host.
func countBound(cfg *config.Config) (bound, all int) {
	for _, group := range cfg.All() {
		if len(group.VIP.Addresses) == 0 {
			continue
		}
		all++
		if foreign, _ := vip.NewBinder(group.VIP).Foreign(); len(foreign) > 0 { // [daemon.Try] reports an error
			bound++
		}
	}
	return bound, all
}

// checkBackup returns an error unless vipd runs on a backup. Otherwise its keepalived would become the master.
func checkBackup(ctx context.Context, cfg *config.Config, backup string) error {
	address := backup
	if _, _, err := net.SplitHostPort(backup); err != nil {
		address = net.JoinHostPort(backup, strconv.Itoa(int(cfg.Node.Address.Port())))
	}
	dialer := net.Dialer{Timeout: 5 * time.Second}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return hint.New("vipd does not answer on the backup: "+err.Error(), "run `vipd cutover` there first, and open that port on both hosts")
	}
	return conn.Close()
}

// balancerFor returns the configuration without VRRP that the import has written for a host with LVS, or "".
func balancerFor(cfg *config.Config) (string, error) {
	path := filepath.Join(filepath.Dir(cfg.File), "keepalived.conf")
	text, err := os.ReadFile(path)
	if !errors.Is(err, os.ErrNotExist) {
		return string(text), err
	}
	for _, group := range cfg.All() {
		for _, check := range group.Checks {
			if process, ok := check.Probe.(health.Process); ok && process.Name == "keepalived" {
				return "", hint.New("the check "+check.Name+" needs keepalived", "copy the keepalived.conf that the import has written to "+path)
			}
		}
	}
	return "", nil
}
