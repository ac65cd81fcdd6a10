package controltest

import (
	"context"

	"github.com/vipd/vipd/internal/control"
)

// Reload implements control.Daemon. The model reads no file: the first reload changes the priority,
// and later ones find nothing new.
func (h *Host) Reload(ctx context.Context, r control.Reload) (control.Reloaded, error) {
	unlock, err := h.lock(ctx)
	if err != nil {
		return control.Reloaded{}, err
	}
	defer unlock()
	answer := control.Reloaded{File: "/etc/vipd/vipd.yaml", Warnings: []string{}}
	if !h.reloaded {
		answer.Changes = []control.Setting{{Key: "node.priority", From: "100", To: "150"}}
	}
	h.reloaded = h.reloaded || !r.DryRun
	return answer, nil
}
