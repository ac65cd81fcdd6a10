package setup

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/diag"
)

// ports returns the ports that other hosts connect to, as firewalld and ufw write them. The peer port is first.
func (p plan) ports() []string {
	ports := []string{fmt.Sprintf("%d/tcp", p.node.Port())}
	if p.loadBalancer {
		ports = append(ports, fmt.Sprintf("%d/udp", p.node.Port()), fmt.Sprintf("%d/tcp", probePort))
	}
	return ports
}

// firewall is an active firewall that has no rule for some of the ports.
type firewall struct {
	name    string
	closed  []string
	command string // opens them
	simple  bool   // it has no rules by source or range, which might open them all the same
}

func (f firewall) diagnostic() diag.Diagnostic {
	return diag.SetupFirewall(f.name, f.closed, f.command)
}

// blocksPeers reports whether the firewall certainly keeps the other members out.
func (f firewall) blocksPeers(p plan) bool { return f.simple && f.closed[0] == p.ports()[0] }

// firewalls examines firewalld and ufw. It changes nothing.
func (run Runner) firewalls(ctx context.Context, p plan) []firewall {
	return slices.DeleteFunc([]firewall{run.firewalld(ctx, p), run.ufw(ctx, p)}, func(f firewall) bool { return len(f.closed) == 0 })
}

var (
	zoneServices = regexp.MustCompile(`(?m)^\s*services:(.*)`)
	zoneDetails  = regexp.MustCompile(`(?m)^\s*(rule |sources: \S|protocols: \S)|\d-\d+/`)
	ufwDetails   = regexp.MustCompile(`(?m)^(Anywhere|\S*[.:]).* ALLOW`)
)

func (run Runner) firewalld(ctx context.Context, p plan) firewall {
	if run.systemctl(ctx, "is-active", "firewalld.service") != nil {
		return firewall{}
	}
	command := []string{"firewall-cmd"}
	if zone, err := run(ctx, "firewall-cmd", "--get-zone-of-interface", p.link); err == nil { // otherwise the default zone applies
		command = append(command, "--zone="+strings.TrimSpace(zone))
	}
	rules, err := run(ctx, slices.Concat(command, []string{"--list-all"})...)
	if strings.Contains(rules, "target: ACCEPT") {
		return firewall{}
	}
	closed := func() []string {
		return slices.DeleteFunc(p.ports(), func(port string) bool { return slices.Contains(strings.Fields(rules), port) })
	}
	f := firewall{name: "firewalld"}
	if len(closed()) == 0 {
		return f
	}
	more := [][]string{{"firewall-cmd", "--get-active-zones"}, {"firewall-cmd", "--direct", "--get-all-rules"}}
	if found := zoneServices.FindStringSubmatch(rules); found != nil {
		for service := range strings.FieldsSeq(found[1]) {
			more = append(more, []string{"firewall-cmd", "--info-service=" + service})
		}
	}
	for _, argv := range more {
		text, _ := run(ctx, argv...) // the first query has shown whether firewalld answers
		rules += text
	}
	f.closed = closed()
	f.simple = err == nil && !zoneDetails.MatchString(rules) && !strings.Contains(rules, "-j ACCEPT")
	f.command = strings.Join(command, " ") + " --permanent --add-port=" + strings.Join(f.closed, " --add-port=") + " && firewall-cmd --reload"
	return f
}

func (run Runner) ufw(ctx context.Context, p plan) firewall {
	rules, _ := run(ctx, "ufw", "status", "verbose") // usually it is not installed
	if !strings.Contains(rules, "Status: active") || strings.Contains(rules, "allow (incoming)") {
		return firewall{}
	}
	closed := slices.DeleteFunc(p.ports(), func(port string) bool {
		number, protocol, _ := strings.Cut(port, "/")
		return regexp.MustCompile(`(?m)^.*\b` + number + `(,\d+)*(/` + protocol + `)? .*(ALLOW|LIMIT)`).MatchString(rules)
	})
	return firewall{"ufw", closed, "ufw allow " + strings.Join(closed, " && ufw allow "), !ufwDetails.MatchString(rules)}
}
