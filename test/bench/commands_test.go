package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
)

// untimed has the reason for each command that the section commands leaves out.
var untimed = map[string]string{
	"vipd":                      "it only has subcommands",
	"vipd completion":           "it only has subcommands",
	"vipd service":              "it only has subcommands",
	"vipd token":                "it only has subcommands",
	"vipd witness":              "it only has subcommands",
	"vipd witness token":        "it only has subcommands",
	"vipd switchover":           "it is another name of vipd transfer",
	"vipd run":                  "it is a server",
	"vipd runner":               "it is a server",
	"vipd witness serve":        "it is a server",
	"vipd successor":            "the daemon runs it, within the time of vipd restart",
	"vipd close":                "the unit runs it while no daemon runs",
	"vipd release":              "the unit runs it while no daemon runs",
	"vipd recover":              "it needs a stopped daemon whose cluster is lost for good",
	"vipd cutover":              "it needs systemd and keepalived; the part acceptance measures its outage",
	"vipd import":               "it converts a file, and involves no cluster",
	"vipd witness token create": "it edits a file of the store, and involves no cluster",
	"vipd witness token list":   "it reads a file of the store, and involves no cluster",
	"vipd witness token revoke": "it edits a file of the store, and involves no cluster",
}

// surfaceCalls returns the commands and routes of the public surface, which a test in cmd/vipd keeps complete.
func surfaceCalls(t *testing.T) (all []string) {
	for line := range strings.Lines(testkit.Read(t, "../compat/surface/surface.txt")) {
		kind, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		if (kind == "command" || kind == "route") && !strings.Contains(name, " parameter ") {
			all = append(all, strings.TrimSuffix(name, "{$}"))
		}
	}
	return all
}

func TestEachCommandAndRouteIsTimedOrHasAReason(t *testing.T) {
	surface := surfaceCalls(t)
	timed := make(map[string]bool)
	for _, c := range slices.Concat(reads(), changes()) {
		words := strings.Fields(c.name())
		for len(words) > 0 && !slices.Contains(surface, strings.Join(words, " ")) {
			words = words[:len(words)-1]
		}
		if len(words) < 2 {
			t.Errorf("%s is timed, and does not exist", c.line)
		}
		timed[strings.Join(words, " ")] = true
		for _, route := range c.posts {
			timed[route.Pattern()] = true
		}
	}
	for _, name := range surface {
		if timed[name] == (untimed[name] != "") {
			t.Errorf("%s must be either in commands_list.go or in untimed", name)
		}
	}
	for name := range untimed {
		if !slices.Contains(surface, name) {
			t.Errorf("%s is in untimed, and does not exist", name)
		}
	}
}

func TestTheSlowestHostAndSituationCount(t *testing.T) {
	r := &record{Samples: map[string]samples{
		key("vipd explain", oneGroup, standbyDown, "holder", took): {20, 30, 900},
		key("vipd explain", oneGroup, holderDown, "standby", took): {2000, 2010, 2020},
	}}
	all := &results{Sections: map[string]*record{"commands": r}}
	if got, want := commandTables(all, slowestRows), "\n| `vipd explain` | – | – | 2010 | – |"; !strings.Contains(got, want) {
		t.Errorf("want %q in\n%s", want, got)
	}
	if got, want := targetTable(all), "| slowest read, ms: 1 group | 2 | 2010 | ≤ 100 | **missed** by 1910 |"; !strings.Contains(got, want) {
		t.Errorf("want %q in\n%s", want, got)
	}
}
