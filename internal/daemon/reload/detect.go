package reload

import (
	"context"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/wait"
)

// On a member, the cluster's detect replaces that of the file in the daemon's settings.

// SetDetect handles [control.PostDetect].
func (h *Reloader) SetDetect(ctx context.Context, d control.Detect) error {
	return feature.WithExitCode(h.Cluster.SetDetect(ctx, d.Detect.Duration()))
}

// ReadFile reads the configuration file, and returns it with the detect that is in force.
func (h *Reloader) ReadFile() (*config.Config, error) {
	file, err := h.Read()
	if err != nil {
		return nil, err
	}
	file.CompleteAddress(h.File().Node.Address)
	h.fileDetect.Store(int64(file.Detect))
	if h.Cluster.Timing().Detect == 0 { // this host is in no cluster
		return file, nil
	}
	return file.WithDetect(h.File().Detect), nil
}

// followDetect applies the cluster's detect to the settings, like a reload.
// During a change the settings have the longer value, because the lifetimes of
// a VIP and of a relay keepalive must cover every host's detect.
func (h *Reloader) followDetect(ctx context.Context) error {
	for ctx.Err() == nil {
		changed := h.Cluster.NextChange()
		if t := h.Cluster.Timing(); t.Detect > 0 && t.Longer() != h.File().Detect {
			if err := h.applyDetect(ctx, t.Longer()); err != nil && ctx.Err() == nil {
				h.Log.Warn("cannot apply the cluster's detect to the VIPs yet", zap.Error(err))
				wait.Sleep(ctx, 5*time.Second)
			}
			continue
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return nil
}

func (h *Reloader) applyDetect(ctx context.Context, detect time.Duration) error {
	end, err := h.Lock.Begin(ctx)
	if err != nil {
		return err
	}
	defer end()
	_, err = h.apply(ctx, h.Groups(), h.File().WithDetect(detect))
	return err
}

func (h *Reloader) detectDiagnostics() []diag.Diagnostic {
	t := h.Cluster.Timing()
	file := time.Duration(h.fileDetect.Load())
	if t.Detect == 0 || t.Next != 0 || t.Detect == file {
		return nil
	}
	return []diag.Diagnostic{diag.DetectIgnored(config.FormatDuration(t.Detect), h.File().File, config.FormatDuration(file))}
}
