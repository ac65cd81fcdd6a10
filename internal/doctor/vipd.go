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
		if h.hasKeepalived {
			remedy = h.cutoverRemedy()
		}
		found = append(found, Finding{
			What: h.statusErr.Error(), Why: "without the daemon this host neither votes nor takes over", Remedy: remedy,
		})
	}
	for _, d := range h.status.AllDiagnostics() {
		found = append(found, findingOf(d, h.impact()))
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
	return h.problemsOf(h.cfg.CheckHost(), func(p config.Problem) string {
		if p.Prevents == config.Holding {
			return "this host votes, but does not hold the VIP while another host can"
		}
		return "vipd does not start"
	})
}

// problemsOf returns the problems in err that have a place in the file, or else err. why gives the effect of each.
func (h *Host) problemsOf(err error, why func(config.Problem) string) (found []Finding, _ error) {
	problems, ok := errors.AsType[*config.Errors](err)
	if !ok {
		return nil, err
	}
	for _, p := range problems.Problems {
		what := fmt.Sprintf("%s:%d: %s", p.File, p.Line, p.Message)
		found = append(found, Finding{What: what, Why: why(p), Remedy: cmp.Or(p.Hint, h.checkAgain())})
	}
	return found, nil
}

// checkAgain is the remedy for an error without a hint.
func (h *Host) checkAgain() string {
	return "`" + config.Command("vipd check", h.cfg.File) + "` shows whether it is fixed"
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
	err := preflight.TryHost(ctx, h.cfg)
	if err == nil {
		return nil, nil
	}
	remedy := cmp.Or(hint.Of(err), h.checkAgain())
	if errors.Is(err, cutover.ErrForeignVIP) && h.hasKeepalived {
		remedy = h.cutoverRemedy()
	}
	return []Finding{{What: err.Error(), Why: "vipd can't do its work on this host", Remedy: remedy}}, nil
}
