package preflight

import (
	"context"
	"errors"
	"io/fs"
	"strings"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/ownaddress"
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

// tryDataDir opens a copy. It skips what it may not read.
func tryDataDir(cfg *config.Config) (err error) {
	ownaddress.WithCopy(cfg.DataDir, func(dir string) { err = tryCopy(cfg, dir) })
	return err
}

func tryCopy(cfg *config.Config, dir string) error {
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
