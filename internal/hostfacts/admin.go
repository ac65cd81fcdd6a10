package hostfacts

import (
	"context"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/hostreport"
)

// adminEndpoint finds TLS files that cannot be loaded, and an address that this host lacks. The address is looked up,
// since with ip_nonlocal_bind a socket can listen on that of another host.
func (h Machine) adminEndpoint(context.Context) []hostreport.Problem {
	admin := h.Config.Admin
	if !admin.Listen.IsValid() {
		return nil
	}
	unusable := func(why, remedy string) []hostreport.Problem {
		return []hostreport.Problem{ofGroup(h.Config, hostreport.Notice, diag.AdminUnusable(h.name(), why, remedy))}
	}
	if err := admin.TLS.Check(); err != nil {
		return unusable(err.Error(), hint.Of(err))
	}
	ip := admin.Listen.Addr().Unmap().WithZone("")
	if ip.IsUnspecified() || ip.IsLoopback() || h.IsVIP(ip) || LinkOf(ip) != "" {
		return nil
	}
	return unusable("admin.listen has "+ip.String()+", which is no address of that host", "")
}
