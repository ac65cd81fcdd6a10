package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/hostfacts"
)

// probeQuiet is the time without a probe after which a load balancer counts as gone.
const probeQuiet = control.ProbeSilence

// probe checks that a load balancer is probing this host.
func probe(_ context.Context, h *Host) (found []Finding, err error) {
	if h.statusErr != nil && slices.ContainsFunc(h.cfg.All(), func(group *config.Config) bool { return group.Probe.Listen.IsValid() }) {
		return nil, errors.New("vipd does not run, so it answers no probes either")
	}
	probed := slices.DeleteFunc(h.status.Parts(), func(s control.Status) bool { return s.Probe.Listen == "" })
	if len(probed) == 0 {
		return nil, errNotApplicable
	}
	for _, s := range probed {
		missing, unknown := h.probed(s)
		found = append(found, missing...)
		err = cmp.Or(err, unknown)
	}
	return found, err
}

// remoteProbers returns the senders of probes without an operator's local test.
func remoteProbers(s control.Status) []control.Prober {
	return slices.DeleteFunc(slices.Clone(s.Probe.Probers), func(p control.Prober) bool {
		ip, err := netip.ParseAddr(p.Address)
		return err != nil || hostfacts.LinkOf(ip) != ""
	})
}

// probed checks that a load balancer is probing one group.
func (h *Host) probed(s control.Status) ([]Finding, error) {
	others := remoteProbers(s)
	switch missing := control.ProbesAreMissing(others, s.Time, s.Node.Uptime.Duration()); {
	case !missing && len(others) == 0:
		return nil, errors.New("no load balancer has probed yet, and vipd has just started: check again in two minutes")
	case !missing:
		return nil, nil
	}
	f := Finding{
		What:   "no load balancer has probed this host on " + s.Probe.Listen,
		Why:    "a load balancer sends nothing to a host that does not answer its probe, also when that host holds",
		Remedy: h.probeRemedy(s.Probe.Listen),
	}
	if len(others) > 0 {
		f.What = fmt.Sprintf("%s has probed this host on %s, but not for %s", others[0].Address, s.Probe.Listen, display.Span(s.Time.Sub(others[0].Last)))
	}
	return []Finding{h.explaining(f, diag.CodeHolderUnprobed, s.Node.Name)}, nil
}

// azure is the DMI chassis asset tag of Azure VMs.
const azure = "7783-7084-3265-9085-8269-3286-77"

func (h *Host) probeRemedy(listen string) string {
	remedy := "create an HTTP health probe for " + listen + ", and let it through the firewalls"
	if strings.TrimSpace(h.read("sys/class/dmi/id/chassis_asset_tag")) != azure {
		return remedy
	}
	remedy += "; on Azure it comes from 168.63.129.16"
	// See "load-balancer-custom-probe-overview" in Azure's documentation, under Limitations.
	if (hostfacts.Machine{Files: h.files}).Sysctl("ipv4/tcp_timestamps") > 0 {
		remedy += ", and may fail with TCP timestamps: sysctl -w net.ipv4.tcp_timestamps=0"
	}
	return remedy
}
