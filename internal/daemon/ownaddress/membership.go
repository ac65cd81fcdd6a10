package ownaddress

import (
	"context"
	"errors"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
)

// Membership is what this host knows of its cluster. It is zero if the host is no member, or if that cannot be learned.
type Membership struct {
	Own    config.Member
	Others []config.Member
}

// Add records a member. It skips a witness in a store, which has no address.
func (m *Membership) Add(name, address string, isOwn bool) {
	parsed, err := netip.ParseAddrPort(address)
	switch {
	case err != nil:
	case isOwn:
		m.Own = config.Member{Name: name, Address: parsed}
	default:
		m.Others = append(m.Others, config.Member{Name: name, Address: parsed})
	}
}

// daemonTimeout is how long [Ask] waits for a daemon, which may hang.
const daemonTimeout = 2 * time.Second

// Ask asks the daemon, as the users of the group vipd may, or else reads a copy of its data.
func Ask(ctx context.Context, cfg *config.Config) (m Membership) {
	ctx, cancel := context.WithTimeout(ctx, daemonTimeout)
	defer cancel()
	s, err := control.GetStatus.Call(ctx, control.NewClient(cfg.Socket, config.Unit(cfg.Name)))
	if err != nil {
		WithCopy(cfg.DataDir, func(dir string) { m = Stored(dir) })
		return m
	}
	if s.Cluster.ID == "" {
		return m
	}
	m.Add(s.Node.Name, s.Node.Address, true)
	for _, other := range s.Cluster.Members {
		if !other.Self {
			m.Add(other.Name, other.Address, false)
		}
	}
	return m
}

// Stored reads a data directory that no daemon has open. It leaves errors to the daemon's start, which reports them.
func Stored(dataDir string) (m Membership) {
	if _, err := os.Stat(filepath.Join(dataDir, "raft.db")); err != nil {
		return m
	}
	disk, err := datadir.Open(dataDir, zap.NewNop())
	if err != nil {
		return m
	}
	self, members, _ := election.StoredMembers(election.Config{Disk: disk, Machine: datadir.MachineID(), Log: zap.NewNop()})
	for _, member := range members {
		m.Add(member.Name, member.Address, member.ID == self)
	}
	if !m.Own.Address.IsValid() { // this host was removed
		return Membership{}
	}
	return m
}

// WithCopy calls use with a copy of the cluster's log, whose use neither changes the data nor locks a starting daemon
// out. It does nothing if there is no log, or if this user may not read it.
func WithCopy(dataDir string, use func(dir string)) {
	dir, err := os.MkdirTemp("", "vipd-check-")
	if err != nil {
		return // that says nothing about the data
	}
	defer os.RemoveAll(dir)
	if copyLog(dataDir, dir) {
		use(dir)
	}
}

// copyLog copies the files of the cluster's log, and reports whether there is one and that has worked.
func copyLog(from, to string) bool {
	for _, name := range []string{"raft.db", "format"} {
		content, err := os.ReadFile(filepath.Join(from, name))
		if name == "format" && errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil || os.WriteFile(filepath.Join(to, name), content, 0o600) != nil { //nolint:gosec // the names are fixed
			return false
		}
	}
	err := os.CopyFS(filepath.Join(to, "snapshots"), os.DirFS(filepath.Join(from, "snapshots")))
	return err == nil || errors.Is(err, fs.ErrNotExist)
}
