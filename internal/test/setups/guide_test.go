//go:build kernels

package setups

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/vipd/vipd/internal/test/testkit"
)

// section is the text between two headings of a page in docs. The tests take their commands from there, so a wrong
// command in a guide fails its test.
type section struct {
	site *site
	name string
	text string
}

func (s *site) section(page, heading string) section {
	s.t.Helper()
	_, text, found := strings.Cut(testkit.Read(s.t, "../../../docs/"+page), "## "+heading+"\n")
	if !found {
		s.t.Fatalf("docs/%s has no section %q", page, heading)
	}
	text, _, _ = strings.Cut(text, "\n##")
	return section{s, fmt.Sprintf("the section %q of docs/%s", heading, page), text}
}

var (
	codeBlock = regexp.MustCompile("(?ms)^```[a-z]*\n(.*?)^```$")
	codeSpan  = regexp.MustCompile("`([^`]+)`")
)

// block returns a block of code, counted from 1.
func (s section) block(number int) string {
	s.site.t.Helper()
	blocks := codeBlock.FindAllStringSubmatch(s.text, -1)
	if len(blocks) < number {
		s.site.t.Fatalf("%s has no block %d", s.name, number)
	}
	return blocks[number-1][1]
}

// span returns the first code within a sentence that begins with the prefix.
func (s section) span(prefix string) string {
	s.site.t.Helper()
	for _, found := range codeSpan.FindAllStringSubmatch(codeBlock.ReplaceAllString(s.text, ""), -1) {
		if strings.HasPrefix(found[1], prefix) {
			return found[1]
		}
	}
	s.site.t.Fatalf("%s has no code that begins with %q", s.name, prefix)
	return ""
}

// prompts gives the terminal for each host name in a block's prompts.
type prompts map[string]*terminal

var (
	prompt = regexp.MustCompile(`^(vm\d)# (.*)`)
	token  = regexp.MustCompile(`vipd1\.\S+`)
)

// typeSession types the commands of a block with prompts, except those of a host without a terminal. Each command
// must print the lines that the block shows below it. The block's token stands for the last one that was printed.
func (s *site) typeSession(block string, terminals prompts) {
	s.t.Helper()
	var at *terminal
	var printed string
	for line := range strings.Lines(block) {
		line = token.ReplaceAllLiteralString(strings.TrimSpace(line), s.token)
		typed := prompt.FindStringSubmatch(line)
		if typed != nil {
			at = terminals[typed[1]]
		}
		switch {
		case at == nil || line == "…":
		case typed != nil:
			printed = at.sh(typed[2])
			if created := token.FindString(printed); created != "" {
				s.token = created
			}
		case !strings.Contains(printed, line):
			s.t.Fatalf("the guide shows %q, but %s has printed:\n%s", line, at, printed)
		}
	}
}

// formSteps and failoverSteps are the sections that all recipes share.
func (s *site) formSteps() section     { return s.section("recipes.md", "Form the cluster") }
func (s *site) failoverSteps() section { return s.section("recipes.md", "Test the failover") }

// writeOwnAddress returns the command that makes a copy of vm1's file fit the guest.
func (g *guest) writeOwnAddress() string {
	return fmt.Sprintf("sed -i s/10.11.12.4/%s/ /etc/vipd/vipd.yaml\n", g.Address)
}

// startVipd follows the steps that come before `vipd init`. A recipe's file must cause no warning.
func (s *site) startVipd(guests []*guest) {
	s.t.Helper()
	const noWarnings = `vipd check --output json | tee check.json
		tr -d ' \n' <check.json | grep -F '"warnings":[]'
	`
	s.onEach(guests, func(g *guest) string { return g.writeOwnAddress() + noWarnings + s.formSteps().block(1) })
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
