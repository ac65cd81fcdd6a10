package preflight

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/ports"
	"github.com/vipd/vipd/internal/hint"
)

// tryStart returns why a daemon that does not run would fail to start.
func tryStart(ctx context.Context, cfg *config.Config) error {
	if err := ports.TryPeerPort(ctx, cfg.Node.Address); err != nil && !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return tryDataDir(cfg)
}

// tryDataDir opens a copy, which neither changes the data nor locks a starting daemon out. It skips what it may not read.
func tryDataDir(cfg *config.Config) error {
	dir, err := os.MkdirTemp("", "vipd-check-")
	if err != nil {
		return nil // that says nothing about the data
	}
	defer os.RemoveAll(dir)
	if !copyLog(cfg.DataDir, dir) {
		return nil
	}
	disk, err := datadir.Open(dir, zap.NewNop())
	if err == nil {
		err = election.CheckDisk(election.Config{
			Name: cfg.Node.Name, Address: cfg.Node.Address, Disk: disk, Machine: datadir.MachineID(), Log: zap.NewNop(),
		})
	}
	if err == nil {
		return nil
	}
	original := strings.NewReplacer(dir, cfg.DataDir)
	return control.UsageError(original.Replace(hint.Of(err)), "%s", original.Replace(err.Error()))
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
