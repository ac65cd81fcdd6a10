package statustext

import (
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/vipd/vipd/cmd/vipd/terminal"
	"github.com/vipd/vipd/control"
)

// WitnessRole says what a witness does.
const WitnessRole = "votes, and never holds the VIP"

// Witness is the released wording of [WitnessRole].
//
// Deprecated: use WitnessRole.
const Witness = "votes, and never holds the address"

// host adds the state of the responding host.
func (p *printer) host() {
	n := p.s.Node
	n.Reason = p.s.Unrepeated(n.Reason)
	p.add("")
	title := fmt.Sprintf("THIS HOST  %s is %s since %s", terminal.Fit(n.Name, terminal.NameWidth), n.State, terminal.Since(n.Since, p.now))
	if line := control.Because(title, control.Plain(n.Reason)); utf8.RuneCountInString(line) <= p.width {
		p.addColoured(p.style.Bold, line)
	} else {
		p.addColoured(p.style.Bold, title)
		p.entry("reason", n.Reason)
	}
	if n.Witness {
		p.entry("witness", WitnessRole)
	} else {
		p.entry("lease", p.lease())
		p.entry("gate", p.gate())
		p.bound()
		p.routing("route", p.s.VIP.Routes)
		p.routing("rule", p.s.VIP.Rules)
		p.cloud()
		if p.s.Probe.Listen != "" {
			p.entry("probe", p.probe())
		}
		if n.Backoff != nil {
			p.entry("back-off", n.Backoff.Text(p.now))
		}
		for _, u := range p.s.Services {
			p.entry("service", u.Name+": "+u.Text(p.now))
		}
		p.checks()
		if p.s.Hooks.Configured || len(p.s.Services) == 0 {
			p.entry("notify", p.hooks())
		}
	}
	if p.s.Trust.Authority != "" {
		p.entry("trust", p.trust())
	}
	p.entry("daemon", fmt.Sprintf("version %s, up for %s, id %s", n.Version, control.Span(n.Uptime.Duration()), n.ID))
}

// entry appends a name and its text, wrapped to several lines if necessary.
func (p *printer) entry(name, text string) {
	const indent = "           "
	for i, line := range terminal.Wrap(terminal.Fit(control.Plain(text), 4*p.width), p.width-len(indent), "") {
		if i == 0 {
			p.add(fmt.Sprintf("  %-*s%s", len(indent)-2, name, line))
		} else {
			p.add(indent + line)
		}
	}
}

func (p *printer) lease() string {
	l := p.s.Lease
	if !l.Held {
		return "not held"
	}
	return fmt.Sprintf("held in term %d, %s of %s left", l.Term, control.Span(l.Remaining.Duration()), control.Span(l.Length.Duration()))
}

func (p *printer) gate() string {
	g := p.s.Gate
	switch {
	case !g.Armed:
		return control.Because("NOT ARMED", g.Error)
	case p.s.VIP.NoAddress:
		return "none, since the group has no VIP"
	case g.Open:
		return "armed, open for " + control.Span(g.Remaining.Duration())
	default:
		return "armed, closed"
	}
}

// bound adds an entry for each address.
func (p *printer) bound() {
	v := p.s.VIP
	state := "not bound"
	if v.Bound {
		state = "bound to " + v.Interface
	}
	if v.RelaysTo != "" {
		state += ", relayed to " + v.RelaysTo
	}
	for _, a := range v.Addresses {
		p.entry("address", control.Address(a)+" "+state)
	}
}

// cloud adds where the cloud provider's address points.
func (p *printer) cloud() {
	switch h := p.s.Holder; {
	case h == nil || h.Cloud == "":
	case h.Cloud == control.CloudPending:
		p.entry("cloud", "NOT CONFIRMED for "+h.Name)
	case h.Cloud == control.CloudUnknown:
		p.entry("cloud", "pointed at "+h.Name+" when the provider last answered")
	default:
		p.entry("cloud", "points at "+h.Name)
	}
}

// probe describes the current probe response and the most recent prober.
func (p *printer) probe() string {
	q := p.s.Probe
	if len(q.Probers) == 0 {
		return fmt.Sprintf("%s; no probe yet on %s", q.Answer, q.Listen)
	}
	return fmt.Sprintf("%s; %s probed %s ago on %s", q.Answer, q.Probers[0].Address, control.Span(p.now.Sub(q.Probers[0].Last)), q.Listen)
}

// checks adds an entry for each check.
func (p *printer) checks() {
	if len(p.s.Checks)+len(p.s.Services) == 0 {
		p.entry("check", "none")
	}
	for _, c := range p.s.Checks {
		p.entry("check", p.check(c))
	}
}

func (p *printer) check(c control.Check) string {
	c.Reason = p.s.CheckReason(c)
	switch {
	case c.State == control.CheckStandby:
		return c.Name + ": runs on the holder only"
	case c.State == control.CheckStarting:
		return control.Because(c.Name+": waiting for the service to start", why(c))
	case !c.Known:
		return c.Name + ": has not run yet"
	case c.Exclusive && !c.Healthy:
		return control.Because(c.Name+": exclusive, and does not pass here", why(c))
	}
	last := fmt.Sprintf("ran %s ago, took %s", control.Span(p.now.Sub(c.LastRun)), control.Span(c.Took.Duration()))
	judgement := "healthy"
	if !c.Healthy {
		judgement = "UNHEALTHY"
	}
	if c.Failures > 0 {
		last = control.Because(fmt.Sprintf("failed %s in a row, %s", times(c.Failures), last), why(c))
	}
	return fmt.Sprintf("%s: %s since %s, %s", c.Name, judgement, terminal.Since(c.Since, p.now), last)
}

// why returns the reason of the last failure, and the output of the check.
func why(c control.Check) string {
	if output := strings.TrimSpace(c.Output); output != "" {
		return strings.TrimPrefix(c.Reason+": ", ": ") + output
	}
	return c.Reason
}

func (p *printer) hooks() string {
	h := p.s.Hooks
	last := "has not run yet"
	if !h.Last.IsZero() {
		last = fmt.Sprintf("%s at %s", h.LastState, control.Clock(h.Last, p.now))
		if h.LastError == "" {
			last += ", took " + control.Span(h.LastTook.Duration())
		} else {
			last = control.Because(last+" FAILED", h.LastError)
		}
	}
	switch {
	case !h.Configured:
		return "none"
	case h.Running != "":
		return fmt.Sprintf("%s is running since %s", h.Running, terminal.Since(h.Last, p.now))
	default:
		return last
	}
}

// trust shows the cluster's CA and the expiry of this host's certificate. 16
// digits of the fingerprint are enough to compare two CAs.
func (p *printer) trust() string {
	t := p.s.Trust
	text := fmt.Sprintf("CA %.16s, certificate until %s", t.Authority, t.Ends.In(p.now.Location()).Format(time.DateOnly))
	if t.Rotating {
		text += "; the CA is being replaced"
	}
	return text
}

func times(n int) string { return terminal.Plural(n, "time") }
