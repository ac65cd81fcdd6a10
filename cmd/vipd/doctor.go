package main

import (
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/ownaddress"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/doctor"
)

// How long vipd doctor measures the heartbeats: without --watch, and the range
// of --watch.
const (
	shortWatch = 2 * time.Second
	minWatch   = 10 * time.Second
	maxWatch   = 7 * 24 * time.Hour
)

func doctorCommand(o *options) *cobra.Command {
	c := &cobra.Command{
		Use:     "doctor",
		GroupID: groupMonitoring,
		Short:   "Diagnose problems on this host and suggest fixes",
		Long: `Examine this host, its daemon and its connections to the other hosts, and report each
problem with its effect and a fix. Nothing is changed. Run it as root on each host; it
takes a few seconds. (vipd check validates the configuration and whether this host can
run vipd. vipd doctor looks for what would impair the cluster.)

With --watch it also measures the stability of this host and its network, and
recommends a value for detect. Ctrl-C stops the measurement early.

The exit code is 0 if no problem was found, and 1 otherwise.`,
		Example: "  vipd doctor\n  vipd doctor --watch 10m",
		Args:    noArguments,
	}
	var watch durationFlag
	c.Flags().Var(&watch, "watch", "watch for `DURATION`, from 10s to 7d, and recommend a detect")
	c.Flags().Lookup("watch").DefValue = "" // nothing to show in the help
	c.RunE = func(c *cobra.Command, _ []string) error {
		d := time.Duration(watch)
		if c.Flags().Changed("watch") && (d < minWatch || d > maxWatch) {
			return control.UsageError(c.CommandPath()+" --watch 10m", "--watch takes a time from 10s to 7d")
		}
		cfg, err := ownaddress.Load(c.Context(), o.config)
		if err != nil {
			return err
		}
		if os.Geteuid() != 0 {
			return control.UsageError("use sudo", "vipd doctor requires root")
		}
		return o.examine(c, cfg, d)
	}
	return o.withOutputFlag(c)
}

// examine runs the checks and prints the report. It returns an error if there
// are findings, to set the exit code.
func (o *options) examine(c *cobra.Command, cfg *config.Config, watch time.Duration) error {
	if watch > 0 {
		c.PrintErrf("watching the heartbeats for %s; Ctrl-C stops early\n", config.FormatDuration(watch))
	}
	daemon := control.NewClient(cfg.Socket, config.Unit(cfg.Name))
	_, end := control.BeginProgress(c.Context(), "the tests of this host, its network and the heartbeats")
	r := doctor.NewHost(c.Context(), cfg, daemon, max(watch, shortWatch)).Examine(c.Context())
	end()
	text := r.Text(display.StyleFor(c.OutOrStdout()))
	if watch > 0 && r.Watched != nil {
		text += "\n\n" + r.Watched.Text()
	}
	if err := o.show(c, r, text); err != nil || len(r.Findings) == 0 {
		return err
	}
	return &control.Error{Message: display.Plural(len(r.Findings), "problem") + " found on " + cfg.Node.Name, Code: control.CodeFailed}
}
