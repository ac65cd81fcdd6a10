package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/setup"
)

// options holds the flags that several commands share.
type options struct {
	config string
	socket string
	group  string
	format format
}

// withDaemonFlags adds the flags --socket and -o to c, a command that calls the daemon.
func (o *options) withDaemonFlags(c *cobra.Command) *cobra.Command {
	c.Flags().StringVar(&o.socket, "socket", "", "ask the daemon at `PATH`, without reading the configuration")
	return o.withOutputFlag(c)
}

// client returns a client of the daemon that the options name.
func (o *options) client() (*control.Client, error) {
	socket, unit, err := o.daemon()
	if err != nil {
		return nil, err
	}
	return control.NewClient(socket, unit), nil
}

// daemon returns the socket and the systemd unit of the daemon that the options name.
func (o *options) daemon() (socket, unit string, err error) {
	if o.socket != "" {
		return o.socket, unitOf(o.socket), nil
	}
	socket = config.SocketOf(o.config)
	if _, err := os.Stat(socket); err != nil { // the daemon is not running, perhaps because the file is invalid
		if setup.HasExample(o.config) {
			return "", "", notSetUp("the daemon is not running, and this host is not set up", o.config)
		}
		if _, err := config.Load(o.config); err != nil {
			return "", "", fmt.Errorf("%w\nhint: a running daemon can be asked without its configuration: add --socket PATH", err)
		}
	}
	return socket, unitOf(o.config), nil
}

// unitOf returns the systemd unit of an instance. file is its configuration or its socket.
func unitOf(file string) string {
	base := filepath.Base(file)
	return config.Unit(strings.TrimSuffix(base, filepath.Ext(base)))
}

// withClient returns the RunE function of a command that calls the daemon. ask
// receives the command, for its output, a client and the arguments.
func (o *options) withClient(ask func(context.Context, *cobra.Command, *control.Client, []string) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		client, err := o.client()
		if err != nil {
			return err
		}
		return ask(c.Context(), c, client, args)
	}
}

// noArguments refuses all arguments.
func noArguments(c *cobra.Command, args []string) error {
	if len(args) > 0 {
		return control.UsageError(c.CommandPath(), "%s takes no arguments", c.Name())
	}
	return nil
}

// optionalArgument requires one argument or none. what describes the argument, and example is for
// the hint. without says what the command does without the argument.
func optionalArgument(what, example, without string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if len(args) > 1 || (len(args) == 1 && args[0] == "") {
			return control.UsageError(c.CommandPath()+" "+example+", or "+c.CommandPath()+" "+without, "%s takes %s, or nothing", c.Name(), what)
		}
		return nil
	}
}

// oneArgument requires exactly one argument. what describes the argument, and example is for the
// hint.
func oneArgument(what, example string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if len(args) != 1 || args[0] == "" {
			return control.UsageError(c.CommandPath()+" "+example, "%s needs one argument, %s", c.Name(), what)
		}
		return nil
	}
}
