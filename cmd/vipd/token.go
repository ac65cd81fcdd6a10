package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
)

func tokenCommand(o *options) *cobra.Command {
	return group(&cobra.Command{
		Use:     "token",
		GroupID: groupCluster,
		Short:   "Manage join tokens",
		Long: `Create, list and revoke the tokens with which hosts join the cluster. A token is a
secret: anyone who has it and can reach a member can join.`,
	}, tokenCreateCommand(o), tokenListCommand(o), tokenRevokeCommand(o))
}

func tokenCreateCommand(o *options) *cobra.Command {
	c := &cobra.Command{
		Use:   "create",
		Short: "Create a join token",
		Long: `Create a join token and print it on standard output. The join command goes to standard
error. The token cannot be shown again: if it is lost, create another. Run it on any
member. If this host was set up with --vip and its configuration is unedited, the join
command sets the new host up in the same way. Otherwise it says what that host needs.`,
		Example: "  vipd token create\n  TOKEN=$(vipd token create --ttl 10m --uses 2)",
		Args:    noArguments,
	}
	ttl := durationFlag(time.Hour)
	c.Flags().Var(&ttl, "ttl", "how long it is valid, `DURATION` from 1m to 30d")
	uses := c.Flags().Int("uses", 1, "how many hosts may join with it, `NUMBER` from 1 to 100")
	c.RunE = o.withClient(func(ctx context.Context, c *cobra.Command, daemon *control.Client, _ []string) error {
		made, err := control.PostTokenCreate.Call(ctx, daemon, control.TokenUse{TTL: control.Millis(ttl), Uses: *uses})
		if err != nil {
			return err
		}
		flags := o.flagsForNewHost(ctx, daemon)
		made.JoinCommand = withSetupFlags(made.JoinCommand, flags)
		c.PrintErrf("token %s is valid for %s; run there:\n  %s\n", made.ID, useText(made.TokenUse), made.JoinCommand)
		if flags == "" {
			c.PrintErrln(o.stepsForNewHost())
		}
		if s, err := control.GetStatus.Call(ctx, daemon); err == nil && s.Cluster.Paired() && len(hostNames(s)) == 2 {
			c.PrintErrln("a third host ends the pair: " + afterThePair)
		}
		return o.show(c, made, made.Text)
	})
	return o.withDaemonFlags(c)
}

// durationFlag is a duration flag value that also accepts days.
type durationFlag time.Duration

func (l *durationFlag) String() string {
	if *l == 0 {
		return "" // the help then names no default
	}
	return config.FormatDuration(time.Duration(*l))
}

// Type names the kind of value for the help.
func (l *durationFlag) Type() string { return "duration" }

// Set accepts the format of [time.ParseDuration], and whole days such as 30d.
func (l *durationFlag) Set(text string) error {
	d, err := time.ParseDuration(text)
	if days, ok := strings.CutSuffix(text, "d"); ok {
		d, err = time.ParseDuration(days + "h")
		d *= 24
	}
	if err != nil {
		return errors.New("write 30m, 12h or 2d")
	}
	*l = durationFlag(d)
	return nil
}

// useText says how long and how often a token may be used.
func useText(u control.TokenUse) string {
	return fmt.Sprintf("%s and %s", config.FormatDuration(u.TTL.Duration()), display.Plural(u.Uses, "host"))
}

func tokenListCommand(o *options) *cobra.Command {
	c := &cobra.Command{
		Use:   "list",
		Short: "List the tokens",
		Long: `List the tokens, newest first, without their secrets. Expired, used and revoked tokens
are listed for a week.`,
		Args: noArguments,
	}
	c.RunE = o.withClient(func(ctx context.Context, c *cobra.Command, daemon *control.Client, _ []string) error {
		tokens, err := control.GetTokens.Call(ctx, daemon)
		if err != nil {
			return err
		}
		return o.show(c, tokens, tokensText(tokens, time.Now()))
	})
	return o.withDaemonFlags(c)
}

// tokensText returns the tokens as a table, with the times in the zone of now.
func tokensText(tokens []control.Token, now time.Time) string {
	if len(tokens) == 0 {
		return "there are no tokens: create one with vipd token create"
	}
	rows := [][]string{{"TOKEN", "MADE ON", "AT", "USED", "STATE"}}
	for _, t := range tokens {
		rows = append(rows, []string{
			display.Plain(t.ID), display.Plain(t.By), t.Created.In(now.Location()).Format(time.DateTime),
			fmt.Sprintf("%d of %d", t.Uses-t.Left, t.Uses), tokenState(t, now),
		})
	}
	return strings.Join(display.Table(rows, display.NameWidth, display.NameWidth), "\n")
}

func tokenState(t control.Token, now time.Time) string {
	switch {
	case t.Revoked:
		return "revoked"
	case t.Left == 0:
		return "used up"
	case !t.Expires.After(now):
		return "expired at " + display.Clock(t.Expires, now)
	}
	return fmt.Sprintf("valid until %s (%s)", display.Clock(t.Expires, now), display.Span(t.Expires.Sub(now)))
}

func tokenRevokeCommand(o *options) *cobra.Command {
	return o.withDaemonFlags(&cobra.Command{
		Use:     "revoke ID",
		Short:   "Revoke a token",
		Long:    `Revoke a token. ID is an id from vipd token list, or the token itself.`,
		Example: "  vipd token revoke 5d41402a",
		PostRun: o.warnOfSilentHosts,
		Args:    oneArgument("the id of a token", "5d41402a"),
		RunE: o.withClient(func(ctx context.Context, c *cobra.Command, daemon *control.Client, args []string) error {
			id := args[0]
			if t, err := trust.ParseToken(id); err == nil {
				id = t.ID
			}
			if err := control.PostTokenRevoke.Call(ctx, daemon, control.RevokeArguments{ID: id}); err != nil {
				return err
			}
			return o.show(c, done{}, "token "+id+" is revoked")
		}),
	})
}
