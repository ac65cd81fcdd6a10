package main

import (
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/journal"
	"github.com/vipd/vipd/internal/store"
	"github.com/vipd/vipd/internal/store/server"
)

// witnessDir is where vipd-witness.service keeps its data.
const witnessDir = "/var/lib/vipd-witness"

// withDirFlag adds the flag --dir to c.
func withDirFlag(c *cobra.Command, dir *string) *cobra.Command {
	c.Flags().StringVar(dir, "dir", witnessDir, "the `DIRECTORY` in which the server keeps its data")
	return c
}

func witnessServeCommand() *cobra.Command {
	var dir, listen string
	var own trust.Files
	c := withDirFlag(&cobra.Command{
		Use:   "serve",
		Short: "Run a witness server (systemd does this)",
		Long: `Serve witnesses for any number of clusters, in the foreground until SIGTERM or SIGINT.
This machine need not be a member. vipd witness token create authorizes a cluster.

The server generates a certificate, which the tokens pin. With --certificate and --key
it uses yours, which the clusters' hosts must trust.`,
		Example: "  systemctl enable --now vipd-witness",
		Args:    noArguments,
	}, &dir)
	c.Flags().StringVar(&listen, "listen", ":"+store.Port, "listen on `ADDRESS:PORT`")
	c.Flags().StringVar(&own.Certificate, "certificate", "", "use the PEM certificate in `FILE`")
	c.Flags().StringVar(&own.Key, "key", "", "the key of the certificate, in `FILE`")
	c.MarkFlagsRequiredTogether("certificate", "key")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := disableCoreDumps(); err != nil {
			return err
		}
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
		log, lines := journal.Open(c.ErrOrStderr(), journal.Config{
			Level: zap.InfoLevel, JSON: new(atomic.Bool), Stream: os.Getenv("JOURNAL_STREAM"), Socket: journal.Socket,
		})
		defer lines.Close()
		return serveWitnesses(c, listen, server.Directory(dir), own, log)
	}
	return c
}

func serveWitnesses(c *cobra.Command, at string, d server.Directory, own trust.Files, log *zap.Logger) error {
	certificate, key, err := d.Certificate()
	if err != nil {
		return err
	}
	if own == (trust.Files{}) {
		own = trust.Files{Certificate: certificate, Key: key}
	}
	if err := own.Check(); err != nil {
		return err
	}
	listener, err := new(net.ListenConfig).Listen(c.Context(), "tcp", at)
	if err != nil {
		return hint.Add(err, "`ss -ltnp` shows who has the port; choose another with --listen")
	}
	log.Info("serving witnesses", zap.Stringer("address", listener.Addr()), zap.String("dir", string(d)))
	defer log.Info("stopped")
	return server.Serve(c.Context(), listener, own.Server(), d, log)
}

func witnessTokenCommand(o *options) *cobra.Command {
	return group(&cobra.Command{
		Use:   "token",
		Short: "Manage the tokens of this witness server",
		Long: `Manage which clusters may use the witness server on this machine (vipd witness serve).
Each cluster has one token. Changes take effect without restarting the server.`,
	}, witnessTokenCreateCommand(o), witnessTokenListCommand(o), witnessTokenRevokeCommand(o))
}

// admitted is the result of vipd witness token create.
type admitted struct {
	Cluster string `json:"cluster"`
	Token   string `json:"token"`
}

func witnessTokenCreateCommand(o *options) *cobra.Command {
	var dir string
	return o.withOutputFlag(withDirFlag(&cobra.Command{
		Use:   "create CLUSTER",
		Short: "Authorize a cluster and print its token",
		Long: `Authorize a cluster, and print its token as the line to put into the file named by
witness.credentials_file on its hosts. CLUSTER is any name. The token cannot be shown
again. If it is lost or compromised, create another: that revokes the old token and
keeps the witness.`,
		Example: "  vipd witness token create shop >witness.key",
		Args:    oneArgument("a name for the cluster", "shop"),
		RunE: func(c *cobra.Command, args []string) error {
			t, err := server.Directory(dir).Admit(args[0])
			if err != nil {
				return err
			}
			name, err := os.Hostname()
			if err != nil {
				return err
			}
			c.PrintErrf("cluster %s may keep its witness here. Write the line below into a file on each of its hosts (chmod 600), name\n"+
				"that file in witness.credentials_file, and run `vipd reload` there. Then run on one of the hosts, with the\n"+
				"address of this machine:\n"+
				"  vipd witness add vipd://%s/%s\n", args[0], name, args[0])
			return o.show(c, admitted{args[0], t.Text()}, "token = "+t.Text())
		},
	}, &dir))
}

func witnessTokenListCommand(o *options) *cobra.Command {
	var dir string
	return o.withOutputFlag(withDirFlag(&cobra.Command{
		Use:   "list",
		Short: "List the authorized clusters",
		Long:  `List the clusters that may use this witness server, and when each last wrote.`,
		Args:  noArguments,
		RunE: func(c *cobra.Command, _ []string) error {
			clusters, err := server.Directory(dir).Clusters()
			if err != nil {
				return err
			}
			return o.show(c, append([]server.Cluster{}, clusters...), clustersText(clusters, time.Now()))
		},
	}, &dir))
}

// clustersText returns the clusters as a table, with the times in the zone of now.
func clustersText(clusters []server.Cluster, now time.Time) string {
	if len(clusters) == 0 {
		return "there are no clusters: vipd witness token create authorizes one"
	}
	rows := [][]string{{"CLUSTER", "OBJECTS", "LAST WRITE"}}
	for _, cluster := range clusters {
		written := "never"
		if !cluster.Written.IsZero() {
			written = fmt.Sprintf("%s (%s ago)", cluster.Written.In(now.Location()).Format(time.DateTime), display.Span(now.Sub(cluster.Written)))
		}
		rows = append(rows, []string{cluster.Name, strconv.Itoa(cluster.Registers), written})
	}
	return strings.Join(display.Table(rows, display.NameWidth), "\n")
}

func witnessTokenRevokeCommand(o *options) *cobra.Command {
	var dir string
	return withConfirmation(o.withOutputFlag(withDirFlag(&cobra.Command{
		Use:   "revoke CLUSTER",
		Short: "Revoke a cluster's token and delete its witness",
		Long: `Revoke a cluster's token and delete its witness. Run vipd witness remove in that cluster
first: two hosts that still rely on the witness cannot survive the loss of either.`,
		Example: "  vipd witness token revoke shop",
		Args:    oneArgument("the name of a cluster", "shop"),
		RunE: func(c *cobra.Command, args []string) error {
			if err := server.Directory(dir).Expel(args[0]); err != nil {
				return err
			}
			return o.show(c, done{}, "cluster "+args[0]+" has no witness here now")
		},
	}, &dir)), "delete the cluster's witness and token?")
}
