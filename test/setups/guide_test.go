//go:build kernels

package setups

import (
	"cmp"
	"strings"

	"github.com/vipd/vipd/test/manual"
	"github.com/vipd/vipd/test/testkit"
)

// section is the text between two headings of a page in docs. The tests take their commands from there, so a wrong
// command in a guide fails its test.
type section struct {
	site *site
	code *manual.Section
}

func (s *site) section(page, heading string) section {
	s.t.Helper()
	p := manual.Page{File: "docs/" + page, Text: testkit.Read(s.t, "../../docs/"+page)}
	code, err := p.Section(heading)
	if err != nil {
		s.t.Fatal(err)
	}
	return section{s, code}
}

func (s section) block(number int) string {
	s.site.t.Helper()
	return s.must(s.code.Block(number))
}

func (s section) span(prefix string) string {
	s.site.t.Helper()
	return s.must(s.code.Span(prefix))
}

func (s section) must(code string, err error) string {
	s.site.t.Helper()
	if err != nil {
		s.site.t.Fatal(err)
	}
	return code
}

// prompts gives the terminal for each host name in a block's prompts.
type prompts map[string]*terminal

// typeSession types the commands of a block with prompts, except those of a host without a terminal. Each command
// must print the lines that the block shows below it. The block's token stands for the last one that was printed.
func (s *site) typeSession(block string, terminals prompts) {
	s.t.Helper()
	for _, typed := range manual.Session(block) {
		at := terminals[typed.Host]
		if at == nil {
			continue
		}
		printed := at.sh(manual.Token.ReplaceAllLiteralString(typed.Command, s.token))
		s.token = cmp.Or(manual.Token.FindString(printed), s.token)
		for line := range strings.Lines(manual.Token.ReplaceAllLiteralString(typed.Output, s.token)) {
			line = strings.TrimSpace(line)
			if line != "…" && !strings.Contains(printed, line) {
				s.t.Fatalf("the guide shows %q, but %s has printed:\n%s", line, at, printed)
			}
		}
	}
}

// formSteps and failoverSteps are the sections that all recipes share.
func (s *site) formSteps() section     { return s.section("recipes.md", "Form the cluster") }
func (s *site) failoverSteps() section { return s.section("recipes.md", "Test the failover") }

// startVipd follows the steps that come before `vipd init`. A recipe's file must cause no warning.
func (s *site) startVipd(guests []*guest) {
	s.t.Helper()
	const noWarnings = `vipd check --output json | tee check.json
		tr -d ' \n' <check.json | grep -F '"warnings":[]'
	`
	s.onEach(guests, func(*guest) string { return noWarnings + s.formSteps().block(1) })
}

// transfer is the first step of the test of a failover.
func (t *terminal) transfer() {
	t.site.t.Helper()
	t.sh(t.site.failoverSteps().span("vipd transfer"))
}

// explain is the last step of the test of a failover. The report must name the holder that has failed.
func (t *terminal) explain(failed string) {
	t.site.t.Helper()
	t.awaitOutput(t.site.failoverSteps().span("vipd explain"), failed)
}
