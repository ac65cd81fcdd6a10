package simulate

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon"
	"github.com/vipd/vipd/internal/daemon/restart"
)

// binary is an installed binary that differs from the running one.
type binary struct {
	plan       func(*restart.Plan) error // changes its answer; may be nil
	exec       func() error              // fails in place of the replacement, after the record was made; may be nil
	flushed    func()                    // called before the groups are suspended; may be nil
	last       func()                    // called before the record is made; may be nil
	newerFile  atomic.Bool               // the running daemon can't read the file
	unflushing atomic.Int32              // how many calls of Flush are not undone
}

// install is a set-up.
func (b *binary) install(h *host) {
	rewiring(func(_ *vipd, cfg *daemon.Config) {
		read := cfg.Host.File.Read
		cfg.Host.Program.Process, cfg.Host.File.Read = installed{cfg.Host.Program.Process, b}, func() (*config.Config, error) {
			if b.newerFile.Load() {
				return nil, errors.New("unknown key")
			}
			return read()
		}
	})(h)
}

type installed struct {
	daemon.Process
	*binary
}

func (p installed) Inspect(ctx context.Context) (restart.Plan, error) {
	plan, err := p.Process.Inspect(ctx)
	if p.plan != nil {
		err = p.plan(&plan)
	}
	return plan, err
}

func (p installed) Flush(context.Context) (undo func()) {
	if p.unflushing.Add(1); p.flushed != nil {
		p.flushed()
	}
	return func() { p.unflushing.Add(-1) }
}

func (p installed) Replace(record func() ([]byte, error)) error {
	if p.last != nil {
		p.last()
	}
	if p.exec == nil {
		return p.Process.Replace(record)
	}
	if _, err := record(); err != nil {
		return err
	}
	return p.exec()
}

func otherLayouts(p *restart.Plan) error {
	p.Layouts = nil
	return nil
}
