package main

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/vipd/vipd/test/versus"
)

// block is a generated part of a page, between the comments <!-- name --> and <!-- end of name -->.
type block struct {
	name, text string
	sections   []string // that provide its samples
}

// failoverSections provide the table of failovers, and the chart.
func failoverSections() []string {
	return []string{
		"crash", "stop", "partition", "groups", "groups32", "groups32-keepalived", "faults", "relay", "witness", "pacemaker", "service",
	}
}

// blocks returns the tables of docs/benchmarks.md.
func blocks(r *results) []block {
	all := []block{
		{"failover", failoverTable(r), failoverSections()},
		{"loaded groups", loadedGroupsTable(r), []string{"groups32-loaded", "groups32-weighted", "groups32-loaded-keepalived"}},
		{"pair", pairTables(r), []string{"pair-crash", "pair", "pair-faults"}},
		{"detection", detectionTables(r), []string{"load", "short"}},
		{"busy", busyTable(r), []string{"busy"}},
		{"restart", restartTable(r), []string{"restart"}},
		{"balancer", balancerTables(r), []string{"balancer", "switchover"}},
		{"throughput", throughputTable(r), []string{"throughput"}},
		{"programs", programTable(r), []string{"programs"}},
		{"idle", idleTable(r), []string{"idle"}},
		{"commands", commandTables(r, slowestRows), []string{"commands"}},
	}
	for i, b := range all {
		all[i].text += ownOrigin(r, b.sections)
	}
	return all
}

// ownOrigin says when those of the sections were measured that are not from the whole run that the page names.
func ownOrigin(r *results, sections []string) (text string) {
	var origins []string
	names := make(map[string][]string) // by origin
	alone := &results{Sections: make(map[string]*record)}
	for _, name := range sections {
		s := r.Sections[name]
		if s == nil || !s.Alone {
			continue
		}
		alone.Sections[name] = s
		at := s.Commit + ", " + s.Date
		if names[at] == nil {
			origins = append(origins, at)
		}
		names[at] = append(names[at], name)
	}
	for _, at := range origins {
		text += fmt.Sprintf("\nCommit %s, `%s -only %s`.\n", at, goCommand(r), strings.Join(names[at], ","))
	}
	return text + problemList(alone)
}

func goCommand(r *results) string {
	if r.Scale != 1 {
		return fmt.Sprintf("sudo go run ./test/bench -scale %v", r.Scale)
	}
	return "sudo go run ./test/bench"
}

// page returns the project's targets, all generated parts, the time of each command and the slowest failovers as one text.
func page(r *results) string {
	var b strings.Builder
	b.WriteString(targetTable(r) + "\n" + origin(r) + "\n")
	for _, part := range blocks(r) {
		b.WriteString(part.text + "\n")
	}
	b.WriteString(commandTables(r, math.MaxInt) + "\n")
	return b.String() + tailTable(r)
}

// number formats a statistic, or a dash if there is none.
func number(v float64, decimals int) string {
	if math.IsNaN(v) {
		return "–"
	}
	return strconv.FormatFloat(v, 'f', decimals, 64)
}

func whole(v float64) string { return number(v, 0) }
func count(s samples) string { return strconv.Itoa(len(s)) }

func medianAndMax(s samples) string { return whole(s.median()) + " / " + whole(s.max()) }

func withInterval(v, low, high float64) string {
	if math.IsNaN(low) {
		return number(v, 3)
	}
	return fmt.Sprintf("%.3f (%.3f to %.3f)", v, low, high)
}

func origin(r *results) string {
	command := "sudo make bench"
	if r.Scale != 1 {
		command = goCommand(r)
	}
	text := fmt.Sprintf("Commit %s, %s, `%s`. %s.", cmp.Or(r.Commit, "unknown"), r.Date, command, r.Machine)
	return text + "\n" + problemList(r)
}

func targetTable(r *results) string {
	t := versus.NewMarkdown("figure", "n", "result", "target", "verdict")
	for _, x := range targets(r) {
		relation := "≤ "
		if x.atLeast {
			relation = "≥ "
		}
		t.Row(x.what, strconv.Itoa(x.n), number(x.value, x.decimals), fmt.Sprintf("%s%.5g", relation, x.limit), x.verdict())
	}
	return t.String()
}

// problemList names each run that did not complete, so that a reader can tell whether vipd has failed in it.
func problemList(r *results) string {
	if len(r.problems()) == 0 {
		return ""
	}
	const heading = "These runs or sections did not complete, and the column n does not count them:"
	return "\n" + heading + "\n\n- " + strings.Join(r.problems(), "\n- ") + "\n"
}

// crashedSystems lists the systems whose holder crashes.
func crashedSystems() []string {
	return []string{plain, relayed, witnessed, tenGroups, mostGroups, keepTuned, keepMost, keepDefault, paceTuned, paceDefault}
}

func failoverTable(r *results) string {
	t := versus.NewMarkdown("event", "system", "n", "median", "max", "split brains")
	for _, event := range []string{crashed, switchedOver, serviceDied, stopped, frozen, partitioned} {
		title := event
		for _, name := range crashedSystems() {
			if s := r.of(name, event, outage); len(s) > 0 {
				t.Row(title, name, count(s), whole(s.median()), whole(s.max()),
					strconv.Itoa(r.of(name, event, overlap).positive()))
				title = ""
			}
		}
	}
	return t.String()
}

func balancerTables(r *results) string {
	crashes := versus.NewMarkdown("holder crashes (median / max)", "n", "no new connection served, ms", "failed connections")
	for _, name := range []string{plain, relayed, keepDefault} {
		gaps := r.of(name, crashBalanced, gap)
		crashes.Row(name, count(gaps), medianAndMax(gaps), medianAndMax(r.of(name, crashBalanced, failed)))
	}
	moves := versus.NewMarkdown("switchover (median / max)", "n", "outage, ms", "slowest client, ms", "failed connects in all runs")
	outages := r.of(relayed, underClients, outage)
	moves.Row(relayed, count(outages), medianAndMax(outages), medianAndMax(r.of(relayed, underClients, away)), whole(r.of(relayed, underClients, retries).sum()))
	return crashes.String() + "\n" + moves.String()
}

func throughputTable(r *results) string {
	t := versus.NewMarkdown("path", "n", "Gbit/s", "relative (95 % interval)")
	row := func(name, base string) {
		s, relative := r.of(name, offloaded), "1"
		if name != base {
			ratios := s.over(r.of(base, offloaded))
			low, high := ratios.interval()
			relative = withInterval(ratios.median(), low, high)
		}
		t.Row(name, count(s), number(s.median()*8/1e9, 2), relative)
	}
	row(bare, bare)
	row(bareAgain, bare)
	for _, name := range []string{oneAddress, manyAddresses, manyGroups} {
		row(name+toVIP, bare)
		row(name+toHost, bare)
	}
	row(bareVXLAN, bareVXLAN)
	row(viaRelay, bareVXLAN)
	return t.String()
}

func programTable(r *results) string {
	t := versus.NewMarkdown("program and packet", "n", "ns with 1 IPv4 VIP", "ns with 1,000")
	for _, p := range [][2]string{
		{"empty/other4", "empty program, for comparison"},
		{"gate/other4", "gate, other IPv4 traffic"},
		{"gate/vip4", "gate, IPv4 VIP"},
		{"gate/other6", "gate, other IPv6 traffic"},
		{"gate/vip6", "gate, IPv6 VIP"},
		{"relay/other4", "relay's egress filter, other IPv4 traffic"},
		{"relay/vip4", "relay's egress filter, IPv4 VIP"},
	} {
		one := r.of(p[0], "1")
		t.Row(p[1], count(one), whole(one.median()), whole(r.of(p[0], "1000").median()))
	}
	return t.String()
}

func idleTable(r *results) string {
	t := versus.NewMarkdown("holder", "n", "mean CPU, % of a core", "max resident memory, MiB")
	for _, s := range idleSystems() {
		cpu := r.of(s.name, idleCPU)
		t.Row(s.name, count(cpu), number(cpu.mean(), 2), whole(r.of(s.name, idleMemory).max()))
	}
	return t.String()
}
