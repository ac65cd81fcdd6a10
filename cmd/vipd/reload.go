package main

import (
	"context"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
)

func reloadCommand(o *options) *cobra.Command {
	var order control.Reload
	var all bool
	c := &cobra.Command{
		Use:     "reload",
		GroupID: groupHost,
		Short:   "Reload the configuration",
		Long: `Reload the configuration and show the changes. Unchanged settings are not touched, and
the VIP moves only if the new settings require it, for example if a new check fails.
--dry-run tries new checks, except scripts.

With --all, every host validates its own file, and the command shows the changes, the
units that will restart and whether the VIP will move. If all files are valid and bring
no new difference between the hosts, the hosts apply them in turn, the holder last.
Edit or copy the files first: vipd never writes the file of another host.

If the file is invalid or a change needs a restart, nothing is applied, all reasons are
listed, and the exit code is 2. systemctl reload vipd and SIGHUP also reload.`,
		Example: "  vipd reload --dry-run\n  vipd reload\n  vipd reload --all",
		Args:    noArguments,
	}
	dryRunFlag(c, &order.DryRun)
	c.Flags().BoolVar(&all, "all", false, "reload on all hosts, each from its own file")
	ask := o.withClient(func(ctx context.Context, c *cobra.Command, daemon *control.Client, _ []string) error {
		if all {
			return o.reloadAll(ctx, c, daemon, order.DryRun)
		}
		reloaded, err := control.PostReload.Call(ctx, daemon, order)
		if err != nil {
			return err
		}
		return o.show(c, reloaded, reloadText(reloaded, order.DryRun))
	})
	c.RunE = func(c *cobra.Command, args []string) error {
		if o.socket == "" {
			if err := o.validateFile(c); err != nil {
				return err
			}
		}
		return ask(c, args)
	}
	return o.withDaemonFlags(c)
}

// validateFile validates the file before the daemon is called, because only a
// valid file reliably names the daemon's socket.
func (o *options) validateFile(c *cobra.Command) error {
	cfg, err := config.Load(o.config)
	if err != nil {
		c.PrintErrln("vipd: nothing was changed:")
		return err
	}
	if _, err := os.Stat(cfg.Socket); err != nil {
		return &control.Error{
			Message: "nothing was changed: no daemon listens on " + cfg.Socket, Code: control.CodeFailed,
			Advice: "`systemctl status " + config.Unit(cfg.Name) + "` says whether it runs; if you have changed `socket`: systemctl restart " + config.Unit(cfg.Name),
		}
	}
	return nil
}

// reloadText lists the changes.
func reloadText(r control.Reloaded, dry bool) string {
	what := display.Plural(len(r.Changes), "change")
	switch {
	case len(r.Changes) == 0:
		what = "no changes"
	case dry:
		what += " to apply"
	default:
		what += " applied"
	}
	return strings.Join(append([]string{r.File + ": " + what}, changeLines(r.Changes, r.Warnings)...), "\n  ")
}

func changeLines(changes []control.Setting, warnings []string) []string {
	var rows [][]string
	for _, c := range changes {
		text := c.From + " → " + c.To
		switch {
		case c.From == "":
			text = "new: " + c.To
		case c.To == "":
			text = "removed: " + c.From
		}
		rows = append(rows, []string{c.Key, display.Plain(text)})
	}
	lines := display.Table(rows)
	for _, warning := range warnings {
		lines = append(lines, display.Wrap("! "+display.Plain(warning), display.Style{}.LineWidth()-2, "  ")...)
	}
	return lines
}
