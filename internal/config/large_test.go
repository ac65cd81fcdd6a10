package config

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

// longList is a file with a list or a mapping of any length.
type longList struct {
	before, item, after string // item is a format for the item's number, and its high and low byte
	size                int    // enough to reveal a loop within a loop
	refusal             string // of that many items; "" if they are valid
}

func (l longList) file(items int) []byte {
	text := []byte(l.before)
	for i := 1; i <= items; i++ {
		text = fmt.Appendf(text, l.item, i, i>>8, i&255)
	}
	return append(text, l.after...)
}

func (l longList) load(t *testing.T, items int) *Config {
	t.Helper()
	c, err := parse("vipd.yaml", l.file(items), "vm1")
	if err != nil {
		t.Fatalf("%.500v", err)
	}
	return c
}

const (
	vipsBegin    = "node: {address: 10.11.12.4}\nvip:\n interface: eth0\n addresses:\n"
	fencingBegin = minimalFile + "fencing:\n agent: fence_dummy\n"
)

var longLists = map[string]longList{
	"VIPs":                 {vipsBegin, " - 10.1.%[2]d.%[3]d\n", "", 3200, ""},
	"link-local VIPs":      {vipsBegin, " - {address: 'fe80::1', interface: v%[1]d}\n", "", 1600, ""},
	"too many link-locals": {vipsBegin, " - {address: 'fe80::%[1]x', interface: a}\n", "", 6400, "too many VIPs"},
	"checks":               {minimalFile + "checks:\n", "- {name: c%[1]d, tcp: '127.0.0.1:80'}\n", "", 3200, ""},
	"arguments":            {minimalFile + "hooks:\n notify:\n - /bin/true\n", " - --key=a%05[1]d\n", "", 6400, ""},
	"statuses":             {minimalFile + "checks:\n- name: a\n  http:\n   url: http://127.0.0.1/\n   expect:\n", "   - 200 #%[1]d\n", "", 6400, ""},
	"OCF parameters":       {minimalFile + "services:\n- ocf: heartbeat:Dummy\n  params:\n", "   key%05[1]d: a%05[1]d\n", "", 6400, ""},
	"fence targets":        {fencingBegin + " targets:\n", "  vm%[1]d: {plug: %[1]d, passwd: x}\n", "", 3200, ""},
	"fence parameters":     {fencingBegin + " targets: {vm1: {plug: 1}}\n params:\n", "  p%[1]d: x\n", "", 3200, ""},
	"equal fence targets":  {fencingBegin + " targets:\n", "  vm%[1]d: {plug: 1}\n", "", 1600, "same machine as vm1,"},
	"route tables":         {minimalFile + "cloud:\n aws:\n  route_tables:\n", "  - rtb-%05[1]d\n", "", 32000, "there are 32000 route tables"},
	"routes":               {vipsBegin + " - 10.11.12.20\n routes:\n", " - 10.1.%[2]d.%[3]d/32 dev eth0\n", "", 9600, "there are 9600 entries"},
	"expected hosts":       {minimalFile + "cluster:\n secret_file: /a\n expect:\n", " - 10.1.%[2]d.%[3]d\n", "", 6400, "not 6400"},
	"services":             {minimalFile + "services:\n", "- a%[1]d\n", "", 6400, "there are 6400 units"},
	"groups":               {minimalFile + "groups:\n", " g%[1]d: {}\n", "", 6400, "there are 6400 groups"},
	"unknown keys":         {minimalFile, "a%[1]d: 1\n", "", 640, "unknown key"},
	"mistakes in a line":   {minimalFile + "checks: [", "%[1]d,", "]", 1600, "is not a mapping"},
}

func TestParseOfALongListTakesLinearTime(t *testing.T) {
	tier.CI(t)
	for name, list := range longLists {
		t.Run(name, func(t *testing.T) {
			var err error
			testkit.Linear(t, list.size, func(n int) func() {
				text := list.file(n)
				return func() { _, err = parse("vipd.yaml", text, "vm1") }
			})
			if (err == nil) != (list.refusal == "") || err != nil && !strings.Contains(err.Error(), list.refusal) {
				t.Errorf("got %.500v, want %q", err, list.refusal)
			}
		})
	}
}

func TestDifferenceAndRedactionOfALongListTakeLinearTime(t *testing.T) {
	tier.CI(t)
	for name, list := range longLists {
		if list.refusal != "" {
			continue
		}
		t.Run(name, func(t *testing.T) {
			loaded := map[int]*Config{}
			for _, use := range []func(*Config){
				func(c *Config) { Difference(c, c) },
				func(c *Config) { c.Redact()(c.RedactFenceLog("a log")) },
			} {
				testkit.Linear(t, list.size, func(n int) func() {
					if loaded[n] == nil {
						loaded[n] = list.load(t, n)
					}
					c := loaded[n]
					return func() { use(c) }
				})
			}
		})
	}
}

func TestWarningsForManyChecksAndVIPsTakeLinearTime(t *testing.T) {
	testkit.Linear(t, 3200, func(n int) func() {
		c := longLists["VIPs"].load(t, n)
		c.Checks = longLists["checks"].load(t, n).Checks
		return func() { c.Warnings() }
	})
}

func TestCheckHostOfManyMissingScriptsTakesLinearTime(t *testing.T) {
	dir := t.TempDir()
	testkit.Linear(t, 9600, func(n int) func() {
		c := longList{before: minimalFile}.load(t, 0)
		c.places.checks, c.places.users = make([]value, n), make([]value, n)
		for i := range n {
			c.Checks = append(c.Checks, health.Check{Probe: health.Script{Command: []string{fmt.Sprintf("%s/%05d", dir, i)}}})
		}
		return func() {
			if found, _ := errors.AsType[*Errors](c.checkAgainst(host{uid: uint32(os.Geteuid())})); found == nil || len(found.Problems) < n {
				t.Errorf("not each of %d missing scripts is reported", n)
			}
		}
	})
}
