//go:build integration && stores

package lab

import (
	"context"
	"strings"
	"time"
)

// failoverHeading is the section of docs/recipes.md that this file follows.
const failoverHeading = "Test the failover"

// survives is measure, after which the request that the page names must succeed again.
func (g *guided) survives(what string, fault func(holder *Host)) (old, next *Host) {
	g.t.Helper()
	old, next = g.measure(what, fault)
	g.ask()
	return old, next
}

// ask repeats the request on the client until it succeeds, and returns the answer.
func (g *guided) ask() (answer string) {
	g.t.Helper()
	g.retry(func() (err error) {
		ctx, cancel := context.WithTimeout(g.t.Context(), 5*time.Second)
		defer cancel()
		answer, err = g.Client.Run(ctx, "sh", "-c", g.request)
		return err
	})
	return strings.TrimSpace(answer)
}

// typing returns a fault that is a command on the holder.
func (g *guided) typing(line string) func(*Host) {
	return func(holder *Host) { g.shell(holder, line) }
}

// survivesSwitchover is step 1.
func (g *guided) survivesSwitchover() (old, next *Host) {
	g.t.Helper()
	old, next = g.survives("vipd transfer", g.switchOver)
	g.wantLeader(next)
	return old, next
}

func (g *guided) switchOver(holder *Host) {
	g.shell(holder, g.codeIn(g.section(failoverHeading), "vipd transfer"))
}

func (g *guided) wantLeader(want *Host) {
	g.t.Helper()
	line := g.codeIn(g.section(failoverHeading), "vipd leader")
	for _, h := range g.Hosts {
		g.eventually(h, line+" | grep -x "+want.Name)
	}
}

// survivesStop is step 2 for a recipe whose fault is to stop a unit. All hosts must warn until the unit runs again.
func (g *guided) survivesStop(warning string) (old, next *Host) {
	g.t.Helper()
	stop := g.code("systemctl stop")
	old, next = g.survives(stop, g.typing(stop))
	g.awaitWarning(warning)
	g.shell(old, strings.Replace(stop, "stop", "start", 1))
	return old, next
}

// survivesPowerCut is step 3. The old holder must come back by itself, with all that the recipe has set up.
func (g *guided) survivesPowerCut() (old, next *Host) {
	g.t.Helper()
	old, next = g.survives("host crashed", g.cutPower)
	g.explainAndStart(old, next)
	return old, next
}

// cutPower silences the host's links before it ends the processes, whose sockets would otherwise say goodbye.
func (g *guided) cutPower(h *Host) {
	g.crash(h)
	for link := range g.links {
		g.must(g.Balancer.IP("link set " + h.Name + "-" + link + " nomaster"))
	}
	g.systems[h].boot.end(false) // or Reboot would start the system before the host has all its links
	h.losePower()
}

// explainAndStart does the rest of step 3 after cutPower, and waits until all is well.
func (g *guided) explainAndStart(old, next *Host) {
	g.t.Helper()
	g.eventually(next, g.codeIn(g.section(failoverHeading), "vipd explain")+" | grep "+old.Name)
	for link := range g.links {
		g.must(g.Balancer.IP("link del " + old.Name + "-" + link))
	}
	g.must(old.Reboot())
	g.must(old.Heal())
	g.plugIn(old)
	g.must(g.systems[old].boot.Restart())
	g.eventually(old, "systemctl is-system-running")
	g.wantQuiet()
}
