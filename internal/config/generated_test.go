package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/vipd/vipd/test/tier"
)

const minimalFile = "node: {address: 10.11.12.4}\nvip: {interface: eth0, addresses: [10.11.12.20]}\n"

// messagesAbout returns the problems of a file with only one key, without those about other keys.
func messagesAbout(t *testing.T, path, text string) (found []Problem) {
	t.Helper()
	return slices.DeleteFunc(refused(t, path, text), func(p Problem) bool {
		return !strings.HasPrefix(p.Message, strings.ReplaceAll(path, "[]", "[0]")+": ") || strings.Contains(p.Message, "has no effect")
	})
}

func TestNumbersAndBooleansMayBeQuoted(t *testing.T) {
	for _, k := range keys() {
		var forms []string
		switch {
		case k.kind == "a whole number":
			forms = []string{k.example}
		case strings.HasPrefix(k.kind, "true"):
			forms = []string{"true", "True", "false", "False"}
		}
		for _, form := range forms {
			if plain, quoted := messagesAbout(t, k.path, form), messagesAbout(t, k.path, "'"+form+"'"); len(quoted) != len(plain) {
				t.Errorf("%s: '%s': %v", k.path, form, quoted)
			}
		}
	}
	c, err := parse("vipd.yaml", []byte(strings.Replace(minimalFile, "}", ", priority: '149'}", 1)+"preempt: 'True'\nquiet: \"false\"\nrelay: 'True'\n"), hostname)
	if err != nil || c.Node.Priority != 149 || !c.Preempt || c.VIP.Quiet || c.VIP.Relay == nil {
		t.Errorf("got %+v, %v", c, err)
	}
	if got := problemsOf(minimalFile + "preempt: 'false'\npreempt_delay: 1s\n"); len(got) != 1 {
		t.Errorf("preempt_delay without preempt: %v", got)
	}
}

func TestHintsOfferOnlyValidDurations(t *testing.T) {
	offer := regexp.MustCompile(`-?[\d.]+(?:ms|s|m|h)\b`)
	for _, k := range keys() {
		if k.kind != "a duration" {
			continue
		}
		for _, wrong := range []string{"1", "'5'", "0.01", "-3", "500", "90000", "99999999999", "1ms", "-1s", "999h", "soon"} {
			for _, p := range messagesAbout(t, k.path, wrong) {
				for _, offered := range offer.FindAllString(p.Hint, -1) {
					if again := messagesAbout(t, k.path, offered); len(again) > 0 {
						t.Errorf("%s: %s: the hint offers %s: %s", k.path, wrong, offered, again[0].Message)
					}
				}
			}
		}
	}
}

func TestAliasesAndMergeKeysAreExpanded(t *testing.T) {
	c, err := parse("vipd.yaml", []byte(`node: {address: 10.11.12.4}
groups:
  web: &web
    priority: 150
    vip: &vip {interface: eth0, addresses: [10.11.12.20]}
    checks: &checks
      - &proxy {name: proxy, tcp: 80, fall: 3}
      - {<<: [{fall: 5}, *proxy], name: second}
      - {name: page, http: {url: "http://127.0.0.1/", body: &command "/bin/check hunter2"}}
      - {name: script, script: *command}
  api:
    <<: *web
    vip: {<<: *vip, addresses: [10.11.12.21]}
  db: {vip: {<<: *vip, addresses: [10.11.12.22]}, checks: *checks}
`), hostname)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, g := range c.Groups {
		got = append(got, fmt.Sprint(g.Group, " ", g.Node.Priority, " ", g.VIP.Addresses[0].Prefix, " ", g.Checks[0].Fall,
			" ", g.Checks[1].Name, " ", g.Checks[1].Fall))
	}
	if slices.Sort(got); strings.Join(got, "; ") != "api 150 10.11.12.21/32 3 second 5; db 100 10.11.12.22/32 3 second 5; web 150 10.11.12.20/32 3 second 5" {
		t.Errorf("got %q", got)
	}
	if text, err := c.Redacted(); err != nil || strings.Count(text, `script: "/bin/check …"`) != 3 {
		t.Errorf("Redacted = %s, %v", text, err)
	}
}

func TestLargeAndEndlessFilesAreRefused(t *testing.T) {
	tier.CI(t)
	bomb := func(level string) string {
		text := "a0: &a0 {x: 1}\n"
		for i := range 40 {
			text += fmt.Sprintf("a%d: &a%[1]d "+level+"\n", i+1, i)
		}
		return text
	}
	for _, test := range []struct{ text, want string }{
		{bomb("[*a%[2]d, *a%[2]d]"), "expanded, the file has more"},
		{bomb("{<<: [*a%[2]d, *a%[2]d]}"), "expanded, the file has more"},
		{"a: &a " + strings.Repeat("x", 100_000) + "\nb: [" + strings.Repeat("*a,", 20) + "]", "expanded, the file has more"},
		{"checks: &a [*a]", "inside the value"},
		{"node: &a {<<: *a}", "inside the value"},
		{"node: {<<: [1]}", "not a mapping"},
		{"node: {<<: {address: 10.11.12.4, address: 10.11.12.5}}", "duplicate"},
		{"checks: [" + strings.Repeat("1,", maxValues) + "]", "more than 100000 values"},
		{"checks: [" + strings.Repeat("1,", maxValues/50) + strings.Repeat(" ", maxSize/2) + "]", "is missing"},
		{strings.Repeat("#", maxSize+1), "larger than 1 MiB"},
	} {
		got := problemsOf(test.text)
		if !slices.ContainsFunc(got, func(p Problem) bool { return strings.Contains(p.Message, test.want) }) {
			t.Errorf("%.40q: got %.300v, want %s", test.text, fmt.Sprint(got), test.want)
		}
	}
}

func TestTheMostVIPsFitIntoAFile(t *testing.T) {
	var text strings.Builder
	text.WriteString("node: {address: 10.11.12.4}\nvip:\n  addresses:\n")
	for i := range 2900 {
		fmt.Fprintf(&text, "    - address: 198.118.%d.%d/32 # %s\n      interface: eth0\n      label: eth0:%d\n      scope: global\n      track_carrier: false\n",
			100+i/100, 100+i%100, strings.Repeat("-", 80), i)
	}
	if got := problemsOf(text.String()); got != nil {
		t.Errorf("got %v", got)
	}
}

func TestAnEventHookNeedsNoOther(t *testing.T) {
	for hooks, problems := range map[string]int{
		"event: /bin/e": 0, "event: /bin/e, fence: /bin/f": 1,
		"notify: /bin/n, ignore_failure: true": 0, "notify: /bin/n, ignore_failure: true, fence: /bin/f": 1,
	} {
		if got := problemsOf(minimalFile + "hooks: {" + hooks + "}\n"); len(got) != problems {
			t.Errorf("%s: got %v", hooks, got)
		}
	}
}

func TestDetachYieldsToATimeout(t *testing.T) {
	for more, want := range map[string]bool{"": false, ", detach: true": true, ", detach: true, timeout: 30s": false} {
		c, err := Vet("-", strings.NewReader(minimalFile+"hooks: {notify: /bin/n, ignore_failure: true"+more+"}\n"))
		if err != nil || c.Hooks.Detach != want {
			t.Errorf("with %q: %v, want Detach %t", more, err, want)
		}
	}
}
