package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/vipd/vipd/internal/control"
)

// Status asks the vipd of the host for its status. args are further arguments of `vipd status`.
func (h *Host) Status(ctx context.Context, args ...string) (status control.Status, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	r, err := h.Vipd(ctx, append([]string{"status", "-o", "json"}, args...)...)
	if err != nil {
		return status, err
	}
	if err := json.Unmarshal([]byte(r.Stdout), &status); err != nil {
		return status, fmt.Errorf("%s# vipd status: %w: %s%s", h, err, r.Stdout, r.Stderr)
	}
	return status, nil
}

// FailoverIsReady reports whether a status says that a failover would work.
func FailoverIsReady(s control.Status) bool {
	return s.Failover != nil && s.Failover.State == control.FailoverReady
}
