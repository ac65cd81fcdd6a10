package main

import (
	"context"
	"encoding/json"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon"
	"github.com/vipd/vipd/internal/daemon/restart"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/vip"
)

func restartCommand(o *options) *cobra.Command {
	var order control.Restart
	var onlyAsk bool
	c := &cobra.Command{
		Use:     "restart",
		GroupID: groupHost,
		Short:   "Restart the daemon, and keep the VIP and the service",
		Long: `Replace the daemon with the installed binary and the current configuration, for an
upgrade or a key that needs a restart. The VIPs, routes, units and connections stay, and
no hook runs but hooks.event. The VIPs pause if the start outlasts the lease.
It first applies what a reload can, and waits for running hooks.

If the binary or the file cannot start, or a host runs a release before 0.9.0, the daemon
keeps running, and the exit code is 2. It is 1 if the new process fails or loses a VIP.
The other hosts wait for the new process for detect + 3 s, and then take over.

systemctl restart vipd hands over instead, and stops the service.`,
		Example: "  vipd restart --dry-run\n  vipd restart",
		Args:    noArguments,
	}
	dryRunFlag(c, &order.DryRun)
	c.Flags().BoolVar(&onlyAsk, "supported", false, "only test whether the running daemon has this command")
	ask := o.withClient(func(ctx context.Context, c *cobra.Command, daemon *control.Client, _ []string) error {
		if onlyAsk {
			_, err := control.GetRestart.Call(ctx, daemon)
			return err
		}
		ctx, end := control.BeginProgress(ctx, "the daemon to restart")
		defer end()
		if err := daemon.RefuseOutdated(ctx, programVersion()); err != nil {
			return err
		}
		r, err := daemon.Restart(ctx, order)
		if err != nil {
			return err
		}
		if err := o.show(c, r, restartText(r, order.DryRun)); err != nil || len(r.Lost) == 0 {
			return err
		}
		return &control.Error{
			Message: "this host no longer holds " + strings.Join(r.Lost, ", "),
			Advice:  "`vipd status` shows the holder, and `vipd events` what happened", Code: control.CodeFailed,
		}
	})
	c.RunE = func(c *cobra.Command, args []string) error {
		if o.socket == "" && !onlyAsk {
			if err := o.validateFile(c); err != nil {
				return err
			}
		}
		return ask(c, args)
	}
	return o.withDaemonFlags(c)
}

func restartText(r control.Restarted, dry bool) string {
	version := "version " + r.Version
	if r.Previous != r.Version {
		version = "version " + r.Previous + " → " + r.Version
	}
	text := display.Name(r.Node) + " was restarted, " + display.Plain(version)
	if dry {
		text = display.Name(r.Node) + " can restart, " + display.Plain(version)
	}
	if len(r.Kept) > 0 && r.Pause == 0 {
		text += "; it holds without a pause"
	} else if len(r.Kept) > 0 {
		text += "; it holds after a pause of " + display.Span(r.Pause.Duration())
	}
	return strings.Join(append([]string{text}, changeLines(r.Changes, r.Warnings)...), "\n  ")
}

// restartPlanCommand is how a running daemon asks the installed binary whether it could take over.
func restartPlanCommand(o *options) *cobra.Command {
	return &cobra.Command{
		Use:    restart.PlanCommand,
		Hidden: true,
		Short:  "Print how this binary would run with the configuration (the daemon does this)",
		Args:   noArguments,
		RunE: func(c *cobra.Command, _ []string) error {
			ctx := control.WithoutProgress(c.Context()) // the daemon reads stderr as part of the plan
			return json.NewEncoder(c.OutOrStdout()).Encode(restartPlan(ctx, o.config))
		},
	}
}

// restartPlan does not judge scripts: the script runner serves only the daemon itself.
func restartPlan(ctx context.Context, file string) restart.Plan {
	cfg, err := loadOwn(ctx, file)
	if err == nil {
		err = cfg.CheckHost()
	}
	if problems, ok := errors.AsType[*config.Errors](err); err != nil && (cfg == nil || !ok || problems.Prevents() != config.Holding) {
		return restart.Plan{Version: programVersion(), Formats: []int{restart.Format}, Refusal: hint.Text(err)}
	}
	plan := daemon.RestartPlan(cfg, programVersion())
	plan.GateErrors = make(map[string]string)
	for _, group := range cfg.All() {
		if len(group.VIP.Addresses) > 0 {
			plan.GateErrors[group.Group] = hint.Text(vip.Try(group.VIP))
		}
	}
	return plan
}
