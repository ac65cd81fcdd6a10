package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/user"
	"strconv"
	"syscall"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/preflight"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/keepalived/cutover"
)

// daemonWarns reports the daemon's warnings from `vipd status`.
func daemonWarns(_ context.Context, h *Host) ([]Finding, error) {
	var found []Finding
	if h.statusErr != nil {
		remedy := cmp.Or(hint.Of(h.statusErr), "`journalctl -u "+config.Unit(h.cfg.Name)+"` says why")
		if len(h.keepalivedFiles()) > 0 {
			remedy = h.cutoverRemedy()
		}
		found = append(found, Finding{
			What: h.statusErr.Error(), Why: "without the daemon this host neither votes nor takes over", Remedy: remedy,
		})
	}
	for _, d := range h.status.AllDiagnostics() {
		remedy := cmp.Or(d.Hint, "see /usr/share/doc/vipd/docs/troubleshooting.md")
		found = append(found, Finding{Code: d.Code, What: d.Text, Why: h.impact(), Remedy: remedy})
	}
	return found, nil
}

// impact says what the daemon's warnings mean for clients now.
func (h *Host) impact() string {
	switch {
	case h.status.Cluster.ID == "":
		return "this host cannot hold the VIP"
	case len(h.status.Unheld()) > 0:
		return "this host knows of no holder, so the VIP is probably down"
	case len(h.status.Down()) > 0:
		return "the service is down"
	case h.status.Critical():
		return "clients are not served, or data is at risk"
	case len(h.status.Unknown()) > 0:
		return "this host cannot tell whether the VIP is served"
	}
	return "the VIP has a holder, but service or failover may be impaired"
}

// configuration validates the file against this host, as `vipd check` does.
func configuration(_ context.Context, h *Host) ([]Finding, error) {
	if name := h.daemonUser(); name != "" && name != "root" {
		return nil, fmt.Errorf("vipd runs as %s here, and files that are right for root may be wrong for that user: "+
			"`sudo -u %s vipd check` compares them", name, name)
	}
	err := h.cfg.CheckHost()
	problems, ok := errors.AsType[*config.Errors](err)
	if !ok {
		return nil, err
	}
	var found []Finding
	for _, p := range problems.Problems {
		why := "vipd does not start"
		if p.Prevents == config.Holding {
			why = "this host votes, but does not hold the VIP while another host can"
		}
		found = append(found, Finding{What: fmt.Sprintf("%s:%d: %s", p.File, p.Line, p.Message), Why: why, Remedy: p.Hint})
	}
	return found, nil
}

// daemonUser returns the name of the user that runs the daemon, who owns its socket; "" if that is
// not known.
func (h *Host) daemonUser() string {
	info, err := os.Stat(h.cfg.Socket)
	if err != nil {
		return ""
	}
	uid := strconv.FormatUint(uint64(info.Sys().(*syscall.Stat_t).Uid), 10)
	u, err := user.LookupId(uid)
	if err != nil {
		return ""
	}
	return u.Username
}

// kernel tests what a daemon needs from the kernel: the gate, the interfaces
// and the node IP. It also finds VIPs that another program has added to this
// host.
func kernel(ctx context.Context, h *Host) ([]Finding, error) {
	err := preflight.Try(ctx, h.cfg)
	// Try stops at the faults of the items, so a second try without the items finds the other faults.
	if _, ofItems := errors.AsType[*config.Errors](err); ofItems {
		err = preflight.Try(ctx, withoutServices(h.cfg))
	}
	if err == nil {
		return nil, nil
	}
	remedy := cmp.Or(hint.Of(err), "`"+config.Command("vipd check", h.cfg.File)+"` shows whether it is fixed")
	if errors.Is(err, cutover.ErrForeignVIP) && len(h.keepalivedFiles()) > 0 {
		remedy = h.cutoverRemedy()
	}
	return []Finding{{What: err.Error(), Why: "vipd can't do its work on this host", Remedy: remedy}}, nil
}

// withoutServices returns a copy of cfg without the items of the key services, which the check of that name examines.
func withoutServices(cfg *config.Config) *config.Config {
	bare := *cfg
	bare.Services = nil
	bare.Groups = nil
	for _, group := range cfg.Groups {
		bare.Groups = append(bare.Groups, withoutServices(group))
	}
	return &bare
}
