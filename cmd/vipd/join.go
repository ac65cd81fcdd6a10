package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/setup"
	"github.com/vipd/vipd/internal/view"
)

// tokenVariable is the environment variable for a token.
const tokenVariable = "VIPD_TOKEN"

func joinCommand(o *options) *cobra.Command {
	c := &cobra.Command{
		Use:     "join PEER",
		GroupID: groupCluster,
		Short:   "Join this host to an existing cluster",
		Long: `Join the cluster of PEER, the address or name of any member, with its port if that is
not 7600. Get a token with vipd token create on a member, and pass it with --token, on
standard input or in VIPD_TOKEN. Resuming an interrupted join needs no token.`,
		Example: "  vipd join 10.11.12.4 --vip 10.11.12.20 --service nginx --token vipd1.…\n" +
			"  vipd join 10.11.12.4 --token vipd1.…\n  ssh vm1 vipd token create | vipd join 10.11.12.4 --token -",
		Args: peerArgument,
	}
	flag := c.Flags().String("token", "", "the `TOKEN`, or - to read it from standard input")
	request := setupFlags(c)
	c.Flags().BoolVar(&request.Witness, "witness", false, "set this host up as a witness, which only votes; overrides --vip and its related flags")
	c.RunE = func(c *cobra.Command, args []string) error {
		join := o.join
		if request.SetsUp() {
			join = o.setUpAndJoin
		}
		joined, err := join(c, *request, strings.TrimSpace(args[0]), *flag)
		if err != nil {
			return err
		}
		// The join is shown before the failure of the pair, since this host has become a member all the same.
		if err := o.show(c, joined, joinedText(joined, *request)); err != nil || joined.PairFailure == "" {
			return err
		}
		return &control.Error{
			Message: "the two hosts are no pair yet, so neither takes over from the other: " + display.Plain(joined.PairFailure),
			Advice:  "this host stays a member; fix the cause, and repeat the command",
			Code:    control.CodeFailed,
		}
	}
	return o.withDaemonFlags(c)
}

// join makes the running daemon join. flag is the value of --token.
func (o *options) join(c *cobra.Command, r setup.Request, peer, flag string) (control.Joined, error) {
	client, err := o.readyToEnter(c.Context(), r, peer)
	if err != nil {
		return control.Joined{}, err
	}
	token, err := givenToken(c.Context(), c, flag)
	if err != nil {
		return control.Joined{}, err
	}
	return control.PostJoin.Call(c.Context(), client, control.JoinArguments{Peer: peer, Token: token})
}

// setUpAndJoin sets the host up, and joins. It tries the peer and the token before it changes anything.
func (o *options) setUpAndJoin(c *cobra.Command, r setup.Request, peer, flag string) (joined control.Joined, err error) {
	token, err := givenToken(c.Context(), c, flag)
	if err != nil {
		return joined, err
	}
	address, err := r.ResolvePeer(c.Context(), peer)
	if err != nil {
		return joined, err
	}
	err = o.setUp(c, r, entry{
		peer: address,
		check: func(ctx context.Context, cfg *config.Config) error {
			const advice = "copy the whole command that `vipd token create` prints on a member"
			if token == "" {
				return control.UsageError(advice, "a new host needs --token")
			}
			parsed, err := trust.ParseToken(token)
			if err != nil {
				return control.UsageError(advice, "%v", err)
			}
			return setup.TryPeer(ctx, cfg.Node.Address.Addr(), address, parsed)
		},
		enter: func(ctx context.Context, client *control.Client) (err error) {
			joined, err = control.PostJoin.Call(ctx, client, control.JoinArguments{Peer: address.String(), Token: token})
			return err
		},
	})
	return joined, err
}

// peerArgument requires a member's address. It rejects a token in that
// position, before the token can reach a log.
func peerArgument(c *cobra.Command, args []string) error {
	for _, arg := range args {
		if _, err := trust.ParseToken(arg); err == nil {
			return control.UsageError(c.CommandPath()+" 10.11.12.4 --token TOKEN", "expected the address of a member, not a token")
		}
	}
	return oneArgument("the address of any member", "10.11.12.4 --token TOKEN")(c, args)
}

// givenToken returns the token from the flag, or else from the environment; "" if there is none. It
// removes the line breaks and spaces that a mail or a terminal may have inserted.
func givenToken(ctx context.Context, c *cobra.Command, flag string) (string, error) {
	if flag != "-" {
		return withoutSpace(cmp.Or(flag, os.Getenv(tokenVariable))), nil
	}
	return interruptible(ctx, func() (string, error) { return readToken(c.InOrStdin()) })
}

// readToken returns the first line, with the lines after it if they complete a token that it begins.
func readToken(stdin io.Reader) (string, error) {
	const longest = 4 << 10 // bytes
	lines := bufio.NewReader(io.LimitReader(stdin, longest))
	var first, joined string
	for {
		line, err := lines.ReadString('\n')
		if err != nil && !errors.Is(err, io.EOF) {
			return "", fmt.Errorf("read the token from standard input: %w", err)
		}
		line = withoutSpace(line)
		first = cmp.Or(first, line)
		joined += line
		switch _, invalid := trust.ParseToken(joined); {
		case first == "":
			return "", control.UsageError("vipd token create, on a member, prints one", "there is no token on standard input")
		case invalid == nil:
			return joined, nil
		case line == "" || !strings.HasPrefix(first, "vipd"):
			return first, nil
		}
	}
}

func withoutSpace(text string) string { return strings.Join(strings.Fields(text), "") }

// afterThePair says what changes when a third host joins a pair.
const afterThePair = "two of the three hosts are then needed; remove any witness.url with pair:// from the files"

// joinedText reports a join. r is what the command has configured.
func joinedText(j control.Joined, r setup.Request) string {
	what := "joined"
	if j.Already {
		what = "already a member of"
	}
	leader := "no leader now"
	if j.Leader != "" {
		leader = "leader " + j.Leader
	}
	text := display.Plain(fmt.Sprintf("%s cluster %s: members %s; %s", what, j.Cluster, strings.Join(j.Members, ", "), leader))
	switch {
	case j.PairFailure != "": // the error follows
	case r.Pair != "" && len(j.Members) > 2: // with the command that `vipd init` printed for the second host
		text += "\na third host ends the pair: " + afterThePair
	case j.Pair != "" && j.Waiting:
		text += "\nuntil a third host or a witness joins, the two hosts will be " + view.PairRule(pair.Mode(display.Plain(j.Pair)))
	case j.Pair != "":
		text += "\nthe two hosts are " + view.PairRule(pair.Mode(display.Plain(j.Pair)))
	case j.Waiting && r.Store != "":
		text += "\nthis host gets its vote once the leader has added the witness in " + r.Store +
			"; `vipd status` warns until then"
	case j.Waiting:
		text += "\nthis host has no vote yet, and does not take over; let a third host join, or choose one of these:\n" + view.Choices
	}
	return text
}

// hideToken moves a token from the arguments to the environment, and
// re-executes this program in the same process. Any user can read a running
// process's arguments (proc_pid_cmdline(5)), but only its owner can read its
// environment.
func hideToken(args []string) error {
	rest, token := cutToken(args)
	if token == "" {
		return nil
	}
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("keep the token out of the process list: %w", err)
	}
	if err := os.Setenv(tokenVariable, token); err != nil {
		return fmt.Errorf("keep the token out of the process list: %w", err)
	}
	return fmt.Errorf("keep the token out of the process list: start %s: %w", program,
		syscall.Exec(program, rest, os.Environ())) //nolint:gosec // it is this program
}

// cutToken removes the token from the arguments of vipd join. token is "" if there is none.
func cutToken(args []string) (rest []string, token string) {
	const flag = "--token"
	if !slices.Contains(args, "join") {
		return args, ""
	}
	for i := 0; i < len(args); i++ {
		value, joined := strings.CutPrefix(args[i], flag+"=")
		if args[i] == flag && i+1 < len(args) {
			i++
			value = args[i]
			joined = true
		}
		switch {
		case !joined:
			rest = append(rest, args[i])
		case value == "-":
			rest = append(rest, flag+"=-")
		default:
			token = value
		}
	}
	return rest, token
}
