//go:build integration && stores

package lab

import (
	"fmt"
	"time"
)

// This file has faults that no failover cures. Each host's status and history must agree with the client.

// noticeLimit allows for the budget of knocks, which earlier moves may have spent.
const noticeLimit = 2 * time.Minute

const historyIsOpen = `vipd history -o json | tr -d ' \n' | grep '"downtime":\[{[^}]*"open":true'`

// closingRules drop all forwarded packets, and the incoming ones that match, before any other rule sees them.
const closingRules = `nft -f - <<'END'
table inet closed {
	chain input { type filter hook input priority -10; %s drop; }
	chain forward { type filter hook forward priority -10; drop; }
}
END`

// noticesClosedPort closes a port in the holder's firewall. match is an expression of nftables, such as "tcp dport 80".
func (g *guided) noticesClosedPort(match string) {
	g.t.Helper()
	holder := g.settle()
	time.Sleep(5 * time.Second) // the standbys have knocked at this holder
	g.shell(holder, fmt.Sprintf(closingRules, match))
	g.awaitOutage(match + " closed")
	if now := withVIP(g.t, g.Hosts, g.Floating); now != holder {
		g.t.Errorf("the VIP has moved from %s to %s", holder, now)
	}
	g.shell(holder, "nft delete table inet closed")
	g.awaitEndOfOutage()
}

// noticesDeadService runs kill on all hosts, and then repair.
func (g *guided) noticesDeadService(kill, repair string) {
	g.t.Helper()
	g.settle()
	g.onEach(g.Hosts, kill)
	g.awaitOutage("service killed everywhere")
	g.onEach(g.Hosts, repair)
	g.awaitEndOfOutage()
}

func (g *guided) awaitOutage(what string) {
	g.t.Helper()
	began := time.Now()
	g.awaitOnAll(`vipd status --check | grep 'VIPD CRITICAL' && ` + historyIsOpen)
	g.t.Logf("noticed: %s: %s: %v", g.name, what, time.Since(began).Round(time.Second))
}

func (g *guided) awaitEndOfOutage() {
	g.t.Helper()
	g.awaitOnAll(`vipd status --check && ! ` + historyIsOpen)
	g.awaitService()
}

// awaitOnAll repeats a line on each host until it succeeds there.
func (g *guided) awaitOnAll(line string) {
	g.t.Helper()
	end := time.Now().Add(noticeLimit)
	for _, h := range g.Hosts {
		_, err := g.enter(h, line+" || exit 1")
		for ; err != nil && time.Now().Before(end); _, err = g.enter(h, line+" || exit 1") {
			time.Sleep(time.Second)
		}
		g.must(err)
	}
}
