package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/spf13/cobra"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/peerport"
	"github.com/vipd/vipd/election/recovery"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/ownaddress"
	"github.com/vipd/vipd/internal/daemon/thirdvote"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/setup"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/route"
)

func recoverCommand(o *options) *cobra.Command {
	var without []string
	var r setup.Request
	c := &cobra.Command{
		Use:     "recover [--without NODE,NODE]",
		GroupID: groupHost,
		Short:   "Recover from permanent quorum loss",
		Long: `Make this host the only member of a new cluster after permanent quorum loss. vipd
must be stopped here. Without --without, nothing is changed: it shows this host's state
and the command to run.

vipd cannot tell failed hosts from partitioned ones. If enough of the others are still
running, they hold the VIP too, which is split brain. First make sure that they are
powered off and will never return with their disks, then name each of them.

The survivor of a pair rarely needs this: see vipd confirm-stopped.`,
		Example: "  vipd recover\n  vipd recover --without vm1,vm2",
		Args:    noArguments,
	}
	c.Flags().StringSliceVar(&without, "without", nil, "recover without these `NODES`, which must be all other members")
	c.Flags().StringVar(&r.Address, "address", "", "this host's new `IP`[:PORT], if it has lost the old one and the routing table does not tell")
	c.RunE = func(c *cobra.Command, _ []string) error {
		cfg, err := loadForRecovery(c.Context(), o.config, r) // recovery needs the node IP, to check whether the other members respond
		if err != nil {
			return err
		}
		found, text, err := recoverMember(c.Context(), cfg, without)
		if err != nil {
			return err
		}
		return o.show(c, found, text)
	}
	return o.withOutputFlag(c)
}

// loadForRecovery loads the configuration with the address that the new cluster is to have for this host: the old one,
// unless the host has lost it or the operator names another.
func loadForRecovery(ctx context.Context, file string, r setup.Request) (*config.Config, error) {
	cfg, err := ownaddress.Load(ctx, file)
	if err != nil {
		return nil, err
	}
	network, err := route.ReadNetwork()
	if err != nil {
		return nil, err
	}
	if !cfg.NamesIP() && (r.Address != "" || !network.Has(cfg.Node.Address.Addr())) {
		address, err := r.AddressFor(cfg, netip.AddrPort{}, network)
		if err != nil {
			return nil, err
		}
		cfg.SetNodeAddress(address)
	}
	if err := r.CheckAddress(cfg.Node.Address, "node.address has another"); err != nil {
		return nil, err
	}
	cfg.VetScripts()
	_, err = checkMember(cfg)
	return cfg, err
}

// storedState is the cluster state on a member's disk.
type storedState struct {
	Cluster string   `json:"cluster"` // the id
	Others  []string `json:"others"`  // the names of all other members
	Term    uint64   `json:"term"`    // of the last entry in the log
	Index   uint64   `json:"index"`   // of that entry
}

// recovered is the result of a recovery.
type recovered struct {
	Cluster string `json:"cluster"` // the id of the new cluster
}

// recoverMember shows the member's state or, if without is set, performs the
// recovery. It returns the result as a value and as text. It holds the socket
// lock, so no daemon can start meanwhile.
func recoverMember(ctx context.Context, cfg *config.Config, without []string) (found any, text string, err error) {
	socket, err := control.Claim(cfg.Socket)
	if err != nil {
		return nil, "", fmt.Errorf("recover needs vipd stopped: %w", err)
	}
	defer func() { err = errors.Join(err, socket.Unlock()) }()
	disk, err := datadir.Open(cfg.DataDir, zap.NewNop())
	if err != nil {
		return nil, "", err
	}
	member, err := election.OpenRecovery(election.Config{
		Address: cfg.Node.Address, Detect: cfg.Detect, Disk: disk, Machine: datadir.MachineID(), Dial: peerport.DialFrom(cfg.Node.Address.Addr()), Log: zap.NewNop(),
		Store: (&thirdvote.Stores{File: func() string { return cfg.Witness.CredentialsFile }}).Object,
	}, func(group string) (datadir.Disk, error) { return datadir.Open(cfg.In(group).DataDir, zap.NewNop()) })
	if err != nil {
		return nil, "", err
	}
	defer func() { err = errors.Join(err, member.Close()) }()
	if len(without) == 0 {
		found := storedState{Cluster: member.Cluster, Others: []string{}, Term: member.Term, Index: member.Index}
		for _, m := range member.Others {
			found.Others = append(found.Others, m.Name)
		}
		return found, storedStateText(member, cfg.File), nil
	}
	member.Veto = func() error { return checkNotServed(cfg) }
	cluster, err := member.Perform(ctx, without)
	if err != nil {
		return nil, "", err
	}
	return recovered{cluster}, recoveredText(member.Self.Name, cluster, config.Unit(cfg.Name), config.Command("vipd token create", cfg.File), len(without)), nil
}

// checkNotServed refuses a recovery while another machine, probably a member, answers for a VIP. If this
// host cannot ask, the daemon tries again before it takes the VIPs.
func checkNotServed(cfg *config.Config) error {
	for _, part := range cfg.All() {
		if owners, _ := vip.NewBinder(part.VIP).Owners(vip.Questions); len(owners) > 0 {
			return diag.RecoveryWhileServed(owners[0].String()).Err()
		}
	}
	return nil
}

// recoveredText lists the remaining steps. others is the number of the other hosts.
func recoveredText(name, cluster, unit, create string, others int) string {
	return fmt.Sprintf(`%s is the only member of the new cluster %s
now, here:                 systemctl start %s
then, here:                %s --uses %d
then, on each other host:  empty its data directory, enable and start vipd, and run the printed command`, name, cluster, unit, create, others)
}

// storedStateText describes the member's state, and what an operator must consider
// before recovering.
func storedStateText(r *recovery.Recovery, file string) string {
	rows := [][]string{{"MEMBER", "ADDRESS", ""}, {display.Plain(r.Self.Name), display.Plain(r.Self.Address), "this host"}}
	var names []string
	for _, m := range r.Others {
		address := display.Plain(m.Address)
		if address == cluster.StoredAddress {
			address = "in a store"
		}
		rows = append(rows, []string{display.Plain(m.Name), address, "must be permanently lost"})
		names = append(names, display.Plain(m.Name))
	}
	lines := display.Table(rows, display.NameWidth)
	if len(names) == 0 {
		return strings.Join(append(lines, "", "It is the only member: there is nothing to recover. Start vipd."), "\n")
	}
	if r.Pair != "" && len(names) == 1 {
		return strings.Join(append(lines,
			"",
			"This host is one of a pair, and can go on without a recovery. Make sure that "+names[0]+" is off, start",
			"vipd here, and run `"+config.Command("vipd confirm-stopped "+names[0], file)+"` if `vipd status` says that it waits.",
			"",
			"Recover only if that is refused because this host's log is incomplete. IF "+names[0]+" RUNS AGAIN WITH",
			"ITS DISK, TWO HOSTS WILL HOLD THE VIP. The command is:",
			"",
			"  "+config.Command("vipd recover", file)+" --without "+names[0],
		), "\n")
	}
	return strings.Join(append(lines,
		"",
		fmt.Sprintf("The log of this host ends in term %d at entry %d, cluster %s.", r.Term, r.Index, display.Plain(r.Cluster)),
		"If more hosts are left, recover on the one with the highest term, and of these with the highest",
		"entry; the others join again.",
		"",
		"IF ENOUGH OF THE OTHERS ARE RUNNING, TWO HOSTS WILL HOLD THE VIP. This host cannot",
		"know; make sure that they are off and can't come back with their disks. Then run:",
		"",
		"  "+config.Command("vipd recover", file)+" --without "+strings.Join(names, ","),
	), "\n")
}
