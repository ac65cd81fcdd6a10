package preflight

import (
	"errors"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/keepalived/cutover"
	"github.com/vipd/vipd/vip"
)

// AwaitsCutover reports whether vipd must leave this host alone: it is in no cluster, and [IsContested]. If the data
// directory cannot be opened, the host may be a member, whose gate must close.
func AwaitsCutover(cfg *config.Config) bool {
	if !IsContested(cfg) {
		return false
	}
	cluster, err := StoredCluster(cfg.DataDir)
	return err == nil && cluster == ""
}

// IsContested reports whether a keepalived on this host manages one of the VIPs of cfg, outside a cutover's trial.
func IsContested(cfg *config.Config) bool {
	var vips []netip.Addr
	for _, address := range cfg.Floating() {
		vips = append(vips, address.Prefix.Addr())
	}
	isForeign := func(group *config.Config) bool {
		foreign, _ := vip.NewBinder(group.VIP).Foreign() // the daemon reports an error
		return len(foreign) > 0
	}
	isBound := func() bool { return slices.ContainsFunc(cfg.All(), isForeign) }
	return !cutover.TrialOf(cfg.Socket).IsOn() && cutover.Manages(vips, isBound)
}

// StoredCluster returns the ID of the cluster in a data directory that no daemon has open, or "".
func StoredCluster(dataDir string) (string, error) {
	if _, err := os.Stat(filepath.Join(dataDir, "raft.db")); errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	disk, err := datadir.Open(dataDir, zap.NewNop())
	if err != nil {
		return "", err
	}
	store := &datadir.Store{Disk: disk}
	id, err := store.Identify(datadir.MachineID())
	return id.Cluster, errors.Join(err, store.Close())
}
