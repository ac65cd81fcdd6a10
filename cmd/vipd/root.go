package main

import (
	"errors"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/hint"
)

// The groups of commands in the help.
const (
	groupCluster    = "cluster"
	groupMonitoring = "look"
	groupHost       = "host"
	groupUnits      = "units"
)

// newRoot returns the root command with all subcommands.
func newRoot() *cobra.Command {
	o := new(options)
	root := &cobra.Command{
		Use:   "vipd",
		Short: "vipd keeps a virtual IP (VIP) on one of several hosts, and runs your service there",
		Long: `vipd keeps a virtual IP (VIP) on one of several hosts, and runs your service there.

The hosts form a cluster and elect a holder. The holder binds the VIP and starts the
service, as systemd units and OCF agents or through your notify script. If the holder
fails, another host takes over, as long as a majority is left. If something is wrong,
run vipd status, and then vipd doctor.

The kernel drops the VIP's packets on a host without a lease, which prevents split
brain. The exceptions are a VM that is paused with its clock, some restores from a
backup, and two hosts in available mode, if you choose it (see vipd pair --help).
A service that must never run twice needs fencing. All limits are listed in
https://github.com/vipd/vipd/blob/main/docs/limits.md`,
		Version:       versionText(),
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	root.SetFlagErrorFunc(flagError)
	root.SetVersionTemplate("{{.Version}}\n")
	root.Flags().BoolP("version", "v", false, "print the version")
	root.PersistentFlags().StringVar(&o.config, "config", config.DefaultFile, "the configuration `FILE`")
	root.AddGroup(
		&cobra.Group{ID: groupCluster, Title: "Cluster and VIP:"},
		&cobra.Group{ID: groupMonitoring, Title: "Monitoring:"},
		&cobra.Group{ID: groupHost, Title: "This host:"},
		&cobra.Group{ID: groupUnits, Title: "Called by the systemd units and the package's scripts:"},
	)
	root.SetHelpCommand(helpCommand())
	root.SetUsageFunc(plainSwitches(root.UsageFunc()))
	defer o.withPairWaits(root)
	return group(root,
		initCommand(o), joinCommand(o), leaveCommand(o), removeCommand(o), tokenCommand(o), rotateCommand(o), witnessCommand(o), pairCommand(o), detectCommand(o),
		transferCommand(o), spreadCommand(o), drillCommand(o), pauseCommand(o), resumeCommand(o), freezeCommand(o),
		thawCommand(o), serviceCommand(o), confirmStoppedCommand(o),
		leaderCommand(o), statusCommand(o), historyCommand(o), explainCommand(o), eventsCommand(o), reportCommand(o), doctorCommand(o), simulateCommand(o),
		diffCommand(o),
		runCommand(o), scriptRunnerCommand(o), reloadCommand(o), restartCommand(o), restartPlanCommand(o),
		logLevelCommand(o), checkCommand(o), importCommand(o), cutoverCommand(o), closeCommand(o), releaseCommand(o), recoverCommand(o),
		versionCommand(o), completionCommand(),
	)
}

// plainSwitches returns usage without the "[=true|false]" that pflag writes after each switch, and that nobody types.
func plainSwitches(usage func(*cobra.Command) error) func(*cobra.Command) error {
	const values = "[=true|false]"
	return func(c *cobra.Command) error {
		out := c.OutOrStderr()
		defer c.SetOut(out)
		var text strings.Builder
		c.SetOut(&text)
		if err := usage(c); err != nil {
			return err
		}
		_, err := io.WriteString(out, strings.ReplaceAll(text.String(), values, strings.Repeat(" ", len(values))))
		return err
	}
}

// group sets up c as a command that only has subcommands.
func group(c *cobra.Command, commands ...*cobra.Command) *cobra.Command {
	c.DisableFlagsInUseLine = true
	c.SuggestionsMinimumDistance = 2
	c.Args = knownCommand
	c.RunE = needCommand
	c.AddCommand(commands...)
	return c
}

// knownCommand rejects an unknown subcommand of root, suggesting similar ones.
func knownCommand(root *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	name := root.CommandPath()
	advice := name + " --help"
	if near := root.SuggestionsFor(args[0]); len(near) > 0 {
		advice = "did you mean " + name + " " + strings.Join(near, ", or "+name+" ") + "?"
	}
	return control.UsageError(advice, "unknown command %q", args[0])
}

// needCommand shows the help when a subcommand is missing.
func needCommand(root *cobra.Command, _ []string) error {
	root.SetOut(root.ErrOrStderr())
	if err := root.Help(); err != nil {
		return err
	}
	return control.UsageError("", "a command is required")
}

// flagError explains a mistake in the flags of c.
func flagError(c *cobra.Command, err error) error {
	advice := c.CommandPath() + " --help"
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		var names []string
		c.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
		if near, ok := hint.Nearest(unknown.GetSpecifiedName(), names); ok {
			advice = "did you mean --" + near + "?"
		}
	}
	return control.UsageError(advice, "%v", err)
}

func helpCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "help [COMMAND]",
		GroupID: groupHost,
		Short:   "Show help for a command",
		Example: "  vipd help token create",
		ValidArgsFunction: func(c *cobra.Command, args []string, _ string) (names []string, _ cobra.ShellCompDirective) {
			if named, rest, err := c.Root().Find(args); err == nil && len(rest) == 0 {
				for _, sub := range named.Commands() {
					names = append(names, sub.Name())
				}
			}
			return names, cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(c *cobra.Command, args []string) error {
			named, rest, err := c.Root().Find(args)
			if err != nil {
				return err
			}
			if err := knownCommand(named, rest); err != nil {
				return err
			}
			named.InitDefaultHelpFlag()
			return named.Help()
		},
	}
}
