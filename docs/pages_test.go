package docs

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/test/testkit"
)

// block is a fenced block of a page: commands, their output, a file, or a drawing.
type block struct {
	page string
	line int
	text string
}

func (b block) String() string {
	first, _, _ := strings.Cut(b.text, "\n")
	return fmt.Sprintf("%s:%d: %s", b.page, b.line, first)
}

var fence = regexp.MustCompile("(?ms)^```[a-z]*\n(.*?)^```$")

// blocks returns the blocks of a page.
func blocks(t testing.TB, page string) (all []block) {
	t.Helper()
	text := testkit.Read(t, page)
	for _, at := range fence.FindAllStringSubmatchIndex(text, -1) {
		all = append(all, block{page, 1 + strings.Count(text[:at[2]], "\n"), text[at[2]:at[3]]})
	}
	return all
}

// pages returns the pages in English.
func pages(t testing.TB) (all []string) {
	t.Helper()
	found, err := filepath.Glob("*.md")
	if err != nil || len(found) == 0 {
		t.Fatalf("no pages: %v", err)
	}
	for _, page := range append(found, "../README.md") {
		if !strings.HasSuffix(page, ".zh-CN.md") {
			all = append(all, page)
		}
	}
	return all
}

// TestEachBlockIsInAScript looks for each block in the scripts. They name a block by its page and a part
// of its text, as tutorial.md 'vm1# vipd init'.
func TestEachBlockIsInAScript(t *testing.T) {
	scripts, err := filepath.Glob("testdata/*.txt")
	if err != nil {
		t.Fatal(err)
	}
	times := map[block]int{}
	for _, script := range scripts {
		for _, m := range regexp.MustCompile(`(?m)^\w+ (\S+\.md) '((?:[^'\n]|'')*)'`).FindAllStringSubmatch(testkit.Read(t, script), -1) {
			b, err := find(blocks(t, m[1]), strings.ReplaceAll(m[2], "''", "'"))
			if err != nil {
				t.Errorf("%s: %s: %v", script, m[0], err)
			}
			times[b]++
		}
	}
	for _, page := range pages(t) {
		for _, b := range blocks(t, page) {
			if times[b] == 0 && page != drawings {
				t.Errorf("%s\nis in no line of docs/testdata/*.txt: there each command and each output of a page is tried", b)
			}
		}
	}
}

// drawings is the page whose blocks are drawings.
const drawings = "design.md"

// find returns the block that is this line, or the one block that has this text.
func find(all []block, text string) (found block, err error) {
	text = strings.ReplaceAll(text, `\n`, "\n")
	for _, b := range all {
		if b.text == text+"\n" {
			return b, nil
		}
		if strings.Contains(b.text, text) {
			if found.page != "" {
				return found, fmt.Errorf("%q is in two blocks: %s, %s", text, found, b)
			}
			found = b
		}
	}
	if found.page == "" {
		err = fmt.Errorf("no block has %q", text)
	}
	return found, err
}

var comment = regexp.MustCompile(` *#\s.*`)

// TestOutputMayHaveAnyVersion covers the hashes that look like something else: one commit in forty has only digits.
func TestOutputMayHaveAnyVersion(t *testing.T) {
	const row = "vm1  10.11.12.4:7600  holder  100   healthy  this host  %s\n"
	for _, version := range []string{"0.7.0-dev.2667182", "0.7.0-dev.2667182-dirty", "0.10.0-dev.1234e56", "0.7.0-dev", "v1.0.0-dirty"} {
		if err := differ(fmt.Sprintf(row, "v0.7.0"), fmt.Sprintf(row, version)); err != nil {
			t.Errorf("version %s: %v", version, err)
		}
	}
}

// TestAdviceMayNameDetectionOrStart covers a slow machine, on which the service's start is most of a failover.
func TestAdviceMayNameDetectionOrStart(t *testing.T) {
	const (
		heading   = "HOW TO SHORTEN IT\n"
		detection = "  Detecting the failure took 500 ms (`detect` is 500ms). `vipd doctor --watch 10m` shows whether a lower value is safe.\n"
		start     = "  The units took 2.1 s to start.\n"
	)
	for advice, matches := range map[string]bool{
		detection: true, start: true, start + detection: true,
		"": false, "  The election took 2.1 s.\n": false, "  Detecting the failure took 500 ms.\n": false,
	} {
		if err := differ(heading+detection, heading+advice); (err == nil) != matches {
			t.Errorf("advice %q: %v, want a match: %t", advice, err, matches)
		}
	}
}

// chinesePages returns the translated pages.
func chinesePages(t testing.TB) []string {
	t.Helper()
	found, err := filepath.Glob("*.zh-CN.md")
	if err != nil || len(found) == 0 {
		t.Fatalf("no translated pages: %v", err)
	}
	return append(found, "../README.zh-CN.md")
}

// inEnglish returns the name of a page, or a link to a page, without the mark of the translation.
func inEnglish(page string) string { return strings.Replace(page, ".zh-CN", "", 1) }

// TestTheChinesePagesShowTheSameCommands compares the blocks, but for comments.
func TestTheChinesePagesShowTheSameCommands(t *testing.T) {
	for _, page := range chinesePages(t) {
		plain := func(page string) (all []string) {
			for _, b := range blocks(t, page) {
				all = append(all, comment.ReplaceAllString(b.text, ""))
			}
			return all
		}
		if diff := cmp.Diff(plain(inEnglish(page)), plain(page)); diff != "" {
			t.Errorf("%s (-English +Chinese):\n%s", page, diff)
		}
	}
}

// TestTheChinesePagesHaveTheSameCodeSpansAndLinks notices a sentence that only one language has gained or lost,
// provided that the sentence names a command, a key or another page.
func TestTheChinesePagesHaveTheSameCodeSpansAndLinks(t *testing.T) {
	for _, page := range chinesePages(t) {
		if diff := cmp.Diff(references(t, inEnglish(page)), references(t, page)); diff != "" {
			t.Errorf("%s (-English +Chinese):\n%s", page, diff)
		}
	}
}

var (
	codeSpan   = regexp.MustCompile("`[^`]+`")
	linkTarget = regexp.MustCompile(`\]\(([^)]*)\)`)
	// otherLanguage is the paragraph in which a page links to its translation or to its original.
	otherLanguage = regexp.MustCompile(`(?m)^(\[中文\]|本文译自).*\n`)
)

// references returns the code spans and links of each paragraph that has any. In the pages, a paragraph is one line,
// and so is an item of a list or a row of a table. A translation may reorder and repeat words, so each result is
// sorted and has no duplicates.
func references(t testing.TB, page string) (all []string) {
	t.Helper()
	text := fence.ReplaceAllString(testkit.Read(t, page), "")
	text = otherLanguage.ReplaceAllString(text, "")
	for paragraph := range strings.Lines(text) {
		found := codeSpan.FindAllString(paragraph, -1)
		for _, link := range linkTarget.FindAllStringSubmatch(paragraph, -1) {
			target := inEnglish(link[1])
			if strings.HasPrefix(target, "#") {
				target = "#" // the page's own headings are translated
			}
			found = append(found, target)
		}
		if len(found) > 0 {
			slices.Sort(found)
			all = append(all, strings.Join(slices.Compact(found), " "))
		}
	}
	return all
}

// typed is a command in a block, with the output that the block shows.
type typed struct{ host, command, output string }

var prompt = regexp.MustCompile(`^(\w+)[#$] (.*)\n`)

// session reads the commands of a block. A block without prompts is one command, for each of the hosts.
func session(b block, hosts []string) (all []typed) {
	if !prompt.MatchString(b.text) {
		for _, host := range hosts {
			all = append(all, typed{host: host, command: "set -e\n" + b.text})
		}
		return all
	}
	for line := range strings.Lines(b.text) {
		if found := prompt.FindStringSubmatch(line); found != nil {
			all = append(all, typed{host: found[1], command: found[2]})
		} else {
			all[len(all)-1].output += line
		}
	}
	return all
}

// variable is what differs each time that a command is typed: secrets, ids, versions, times, figures with a
// unit and those in the last column of a table.
var variable = regexp.MustCompile(
	`vipdw?1\.\S+|\b[0-9a-f]{7,}\b|(?:\bv[\d.]{5,}|\b[\d.]{5,}-dev)(\.\w+)?(?:-dirty)?|` +
		`\b(?:term|entry) \d+|\b\d{4}-\d\d-\d\d(T[\d:.]+Z)?|\b\d\d:\d\d:\d\d(\.\d+)?|` +
		`\+?\b[\d.]+ ?(ms|s|min|%|times|failed)(\W|$)|  (\d{1,6}|-)$`)

var (
	wrapped  = regexp.MustCompile(`(.{85,})\n +`)
	repeated = regexp.MustCompile(`·[ ·]*`)
	// explain gives the precision of the clocks only if it is poor, and the units' start time only if it is long. Any
	// command says what it waits for only if that lasts.
	ifSlow = regexp.MustCompile(`(?m)^ *(The order of events on different hosts|The units took|waiting for ).*\n`)
)

// general returns the lines of an output in order of the alphabet, without what differs each time: two hosts
// may notice the same in either order.
func general(output string) (lines []string) {
	output = ifSlow.ReplaceAllString(wrapped.ReplaceAllString(output, "$1 "), "")
	output = strings.ReplaceAll(output, "no route to host", "i/o timeout") // once the ARP entry of a dead host has expired
	for line := range strings.Lines(output) {
		line = repeated.ReplaceAllString(variable.ReplaceAllString(strings.TrimRight(line, " \n"), "·$5"), "· ")
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

// differ returns an error if an output is not the one that a page shows. If the page begins with
// "…", more lines may be printed.
func differ(shown, printed string) error {
	shown, some := strings.CutPrefix(shown, "…\n")
	want, got := general(shown), general(printed)
	// explain names only what took a third of the outage, so a slow start of the units can displace the detection.
	if strings.Contains(printed, "The units took") && !strings.Contains(printed, "Detecting the failure") {
		want = slices.DeleteFunc(want, func(line string) bool { return strings.HasPrefix(line, "Detecting the failure") })
	}
	if some {
		got = slices.DeleteFunc(got, func(line string) bool { return !slices.Contains(want, line) })
	}
	if diff := cmp.Diff(strings.Join(want, "\n"), strings.Join(got, "\n")); diff != "" {
		return fmt.Errorf("(-page +printed):\n%s", diff)
	}
	return nil
}
