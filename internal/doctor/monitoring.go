package doctor

import (
	"context"
	"errors"
	"fmt"
)

// monitoring says what is unknown about admin.listen. The status and the inspections say whether that works.
func monitoring(_ context.Context, h *Host) ([]Finding, error) {
	admin := h.cfg.Admin
	switch {
	case !admin.Listen.IsValid():
		return nil, errNotApplicable
	case h.statusErr != nil:
		return nil, errors.New("vipd does not run, so it does not answer monitoring either")
	}
	secure := ""
	switch {
	case admin.Listen.Addr().IsLoopback(), admin.TLS.ClientCA != "":
		return nil, nil
	case admin.TLS.Certificate == "":
		secure = " without TLS"
	}
	return nil, fmt.Errorf("admin.listen is %s%s, and it is unknown who can connect there: allow only the monitoring system", admin.Listen, secure)
}
