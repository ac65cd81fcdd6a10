//go:build upgrade

package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/compat"
)

// features are what a mixed cluster uses beside its floating address, Apache and a check.
type features struct {
	groups  bool // two more addresses, each in a group
	witness bool // two hosts, and `vipd witness serve` on the client
	relay   bool

	groupKeys map[string]string // more keys of a group, each after a comma
}

// mixed is a session whose hosts may run different versions.
type mixed struct {
	*session
	features
	configs map[*Host]VipdConfig
	runs    map[*Host]edition
	server  *Daemon            // of the witness
	probers map[string]*Prober // by the name of the group; "" is the floating address of the lab

	cluster string                      // its id
	members []control.Member            // as they were at first
	known   map[string][]control.Change // the history of each group, as the hosts told it last
}

// newMixed forms a cluster whose hosts all run one version.
func newMixed(t *testing.T, f features, first edition) *mixed {
	t.Helper()
	hosts := 3
	if f.witness {
		hosts = 2
	}
	m := &mixed{
		session:  &session{Lab: newTestLab(t, Config{Hosts: hosts}), daemons: map[*Host]*Daemon{}},
		features: f, configs: map[*Host]VipdConfig{}, runs: map[*Host]edition{},
	}
	m.prober = startProber(t, m.Lab)
	m.probers = map[string]*Prober{"": m.prober}
	cfg := VipdConfig{Detect: detect, RestartDelay: time.Hour} // a killed daemon stays down
	if f.relay {
		cfg.Interface, cfg.More = "lo", "relay: true\n"
	}
	if f.groups {
		cfg.More += m.probeGroups(t, "web", "db")
	}
	if f.witness {
		cfg.More += m.serveWitness(t, first)
	}
	for _, h := range m.Hosts {
		var err error
		cfg.Binary = program(h)
		if cfg.Notify, err = h.InstallApache(); err != nil {
			t.Fatal(err)
		}
		if cfg.Check, err = h.InstallCheck(); err != nil {
			t.Fatal(err)
		}
		m.configs[h] = cfg
		first.put(t, h)
		m.start(t, h, first)
	}
	m.form(t)
	return m
}

// probeGroups watches an address for each group, and returns the configuration of the groups.
func (m *mixed) probeGroups(t *testing.T, names ...string) string {
	t.Helper()
	config := "groups:\n"
	for i, name := range names {
		p, err := m.StartProberFor(GroupAddress(i), 5*time.Millisecond)
		if err != nil {
			t.Fatal(err)
		}
		m.probers[name] = p
		vip := fmt.Sprintf("vip: {interface: eth0, addresses: [%s/32]}", GroupAddress(i))
		config += fmt.Sprintf("  %s: {%s%s}\n", name, vip, m.groupKeys[name])
	}
	return config
}

func (m *mixed) serverDir() string { return filepath.Join(m.Client.Dir, compat.ServerDir) }

// serveWitness starts the server of the witness, and returns the configuration with which hosts use it.
func (m *mixed) serveWitness(t *testing.T, e edition) string {
	t.Helper()
	e.put(t, m.Client)
	var err error
	m.server, err = m.Client.StartService(Service{Name: "witness", Start: []string{program(m.Client), "witness", "serve", "--dir", m.serverDir()}})
	if err != nil {
		t.Fatal(err)
	}
	if err := WaitFor(long, func() (bool, error) { return strings.Contains(m.server.Log(), "serving witnesses"), nil }); err != nil {
		t.Fatal(err, m.server.Log())
	}
	token, err := m.Client.Run(t.Context(), program(m.Client), "witness", "token", "create", compat.ServerTenant, "--dir", m.serverDir())
	if err != nil {
		t.Fatal(err)
	}
	file, err := m.Client.WriteFile(compat.TokenFile, token, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	return "witness: {credentials_file: " + file + "}\n"
}

// start starts the program of the host, which is that edition.
func (m *mixed) start(t *testing.T, h *Host, e edition) {
	t.Helper()
	cfg := m.configs[h]
	cfg.FullRoot, cfg.Pins, m.runs[h] = e.fullRoot, true, e
	m.starts(t, h, func() (*Daemon, error) { return h.StartVipd(cfg) })
}

func (m *mixed) form(t *testing.T) {
	t.Helper()
	if err := m.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	if m.witness {
		m.types(t, m.Hosts[0], 0, "witness", "add", "vipd://"+m.Client.Address.String()+"/"+compat.ServerTenant)
	}
	err := WaitFor(long, func() (bool, error) {
		s, err := m.status(t.Context(), m.Hosts[0])
		m.cluster, m.members = s.Cluster.ID, s.Cluster.Members
		return len(m.members) == 3 && !slices.ContainsFunc(m.members, func(o control.Member) bool { return o.Store == "" && o.Version == "" }), err
	})
	if err != nil {
		t.Fatalf("waiting for three members: %v; got %+v", err, m.members)
	}
	m.healthy(t)
}

// names returns the names of the groups in order; "" comes first.
func (m *mixed) names() []string { return slices.Sorted(maps.Keys(m.probers)) }

// in returns a command with the flag that selects a group, if the cluster has groups.
func (m *mixed) in(group string, args ...string) []string {
	switch {
	case !m.groups:
		return args
	case group == "":
		group = "vipd"
	}
	return append(args, "-g", group)
}

// healthy waits until `vipd status` on every host shows nothing that is wrong, all members with the versions
// that they have, one holder for each group and one history, which has lost nothing. It checks that these
// holders answer, and returns them by group.
func (m *mixed) healthy(t *testing.T) map[string]*Host {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), long)
	defer cancel()
	var last error // not what a question says that the deadline has cut off
	for ; ctx.Err() == nil; Pause(ctx, 300*time.Millisecond) {
		holders, err := m.survey(ctx)
		if err == nil {
			m.served(t, holders[""])
			return holders
		}
		if ctx.Err() == nil {
			last = err
		}
	}
	t.Fatalf("waiting for a healthy cluster: %v", last)
	return nil
}

// served requests a page: through the holder, or with the relay through each host.
func (m *mixed) served(t *testing.T, holder *Host) {
	t.Helper()
	entrances := []*Host{holder}
	if m.relay {
		entrances = m.Hosts
	}
	for _, by := range entrances {
		if err := m.Client.IP("route replace " + m.Floating.String() + " via " + by.Address.String()); err != nil {
			t.Fatal(err)
		}
		err := WaitFor(long, func() (bool, error) { // the service starts after the address is there
			r, err := m.Client.Exec(t.Context(), "curl", "-s", "-m", "1", "http://"+m.Floating.String()+"/")
			return r.Stdout == holder.Name+"\n", err
		})
		if err != nil {
			t.Fatalf("no page of %s through %s: %v", holder, by, err)
		}
	}
}

// survey asks all hosts for their status. It returns the holders that they agree on, or what is wrong.
func (m *mixed) survey(ctx context.Context) (map[string]*Host, error) {
	holders, histories := map[string]*Host{}, map[string][]control.Change{}
	for _, h := range m.Hosts {
		all, err := m.status(ctx, h)
		if err != nil {
			return nil, err
		}
		if len(all.Groups)+1 != len(m.probers) {
			return nil, fmt.Errorf("%s has %d groups", h, len(all.Groups))
		}
		for _, s := range append(all.Groups, all) {
			if _, seen := holders[s.Group]; !seen {
				holders[s.Group], histories[s.Group] = m.probers[s.Group].Answering(), common(s.History)
			}
			if holders[s.Group] == nil {
				return nil, fmt.Errorf("nobody answers for group %q", s.Group)
			}
			if diff := cmp.Diff(m.wanted(holders[s.Group], histories[s.Group]), viewOf(s)); diff != "" {
				return nil, fmt.Errorf("%s# vipd status, group %q (-want +got):\n%s", h, s.Group, diff)
			}
		}
	}
	for group, known := range m.known {
		history := histories[group]
		if diff := cmp.Diff(known, history[max(0, len(history)-len(known)):], cmpopts.EquateEmpty()); diff != "" {
			return nil, fmt.Errorf("the history of group %q has changed:\n%s", group, diff)
		}
	}
	m.known = histories
	return holders, nil
}

func (m *mixed) status(ctx context.Context, h *Host) (s control.Status, err error) {
	out, err := h.Run(ctx, h.vipdArgs("status", "-o", "json")...)
	if err != nil {
		return s, err
	}
	if err := json.Unmarshal([]byte(out), &s); err != nil {
		return s, fmt.Errorf("%s# vipd status -o json: %w\n%s", h, err, out)
	}
	return s, nil
}

// view is what a host says of a group, as far as it should not depend on the host.
type view struct {
	Cluster   string
	Members   []string // each in words
	Reachable int
	Holder    string
	History   []control.Change
	Warnings  []string // without that the versions differ
}

func viewOf(s control.Status) view {
	v := view{Cluster: s.Cluster.ID, History: common(s.History)}
	if s.Holder != nil {
		v.Holder = s.Holder.Name
	}
	if s.Cluster.Quorum.Reachable != nil {
		v.Reachable = *s.Cluster.Quorum.Reachable
	}
	for _, o := range s.Cluster.Members {
		v.Members = append(v.Members, inWords(o))
	}
	for _, w := range s.Warnings {
		if !strings.HasPrefix(w, "the members run different versions") {
			v.Warnings = append(v.Warnings, w)
		}
	}
	return v
}

func (m *mixed) wanted(holder *Host, history []control.Change) view {
	v := view{Cluster: m.cluster, Holder: holder.Name, Reachable: len(m.members), History: history}
	for _, o := range m.members {
		if o.Voter = true; o.Store == "" {
			o.Version, o.Healthy = m.runs[m.Host(o.Name)].version, true
		}
		v.Members = append(v.Members, inWords(o))
	}
	return v
}

func inWords(m control.Member) string {
	if m.Witness {
		return fmt.Sprintf("%s, id %s, voter %t", m.Name, m.ID, m.Voter)
	}
	return fmt.Sprintf("%s, id %s, version %s, voter %t, healthy %t", m.Name, m.ID, m.Version, m.Voter, m.Healthy)
}

// common leaves what all versions know of the changes.
func common(history []control.Change) []control.Change {
	var changes []control.Change
	for _, c := range history {
		if !c.Again { // release 0.1.0 does not record that a holder has regained its lease
			reason := strings.TrimPrefix(c.Reason, c.From+" handed over: ") // and shows only the rest
			changes = append(changes, control.Change{Time: c.Time, From: c.From, To: c.To, Term: c.Term, Reason: reason})
		}
	}
	return changes
}

// switchover moves all addresses to the host. It is asked there, so that one version asks the other where
// the two differ.
func (m *mixed) switchover(t *testing.T, to *Host) {
	t.Helper()
	m.awaitQuarantine(t, to)
	for _, group := range m.names() {
		if r, err := to.Vipd(t.Context(), m.in(group, "transfer", to.Name)...); err != nil || r.Code != 0 {
			t.Fatalf("transfer of group %q to %s: exit code %d (%v): %s", group, to, r.Code, err, r.Stderr)
		}
	}
	for group, holder := range m.healthy(t) {
		if holder != to {
			t.Fatalf("transfer of group %q to %s made %s the holder", group, to, holder)
		}
	}
}

// awaitQuarantine waits until a daemon may hold after its start.
func (m *mixed) awaitQuarantine(t *testing.T, h *Host) {
	t.Helper()
	if err := WaitFor(long, func() (bool, error) {
		s, err := m.status(t.Context(), h)
		return time.Duration(s.Node.Uptime) > 2*detect, err
	}); err != nil {
		t.Fatal(err)
	}
}
