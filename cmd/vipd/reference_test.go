package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/vipd/vipd/test/testkit"
)

// To regenerate the page, and vipd(8) from it, after a change of a command's help:
//
//	go test -p 1 ./cmd/vipd ./deploy -run 'Reference|ManualPage' -update
func TestTheReferenceOfTheCommandsIsTheirHelp(t *testing.T) {
	testkit.Golden(t, "../../docs/commands.md", reference(newRoot()))
}

const referenceUsage = "This page is generated from the help that `vipd --help` and each command's `--help` print. " +
	"[The API](api.md#scripts) has the exit codes and the JSON output.\n\n" +
	"A command that takes `--yes` asks for confirmation on a terminal, and all others act without asking. " +
	"A command that changes something goes on if its terminal or its output is lost, " +
	"as when you are logged in through the VIP that it moves. `vipd status` then shows the result.\n\n" +
	"Every command takes `--config`, which selects an [instance](groups.md#instances). " +
	"Without `--group`, [some commands apply to every group](groups.md#commands-and-groups). These flags mean the same wherever they occur:\n"

// reference returns the help of all commands as a page in Markdown.
func reference(root *cobra.Command) string {
	common := commonFlags(root)
	var page strings.Builder
	page.WriteString("# Commands\n\n" + paragraphs(root.Long) + "\n## Usage\n\n" + referenceUsage + flagTable(common))
	for _, group := range root.Groups() {
		fmt.Fprintf(&page, "\n## %s\n", strings.TrimSuffix(group.Title, ":"))
		for _, c := range root.Commands() {
			if c.GroupID == group.ID {
				page.WriteString(sections(c, common))
			}
		}
	}
	return page.String()
}

// commonFlags returns the flags that the page describes once, and only names at each command.
func commonFlags(root *cobra.Command) []*pflag.Flag {
	drill, _, _ := root.Find([]string{"drill"}) // it has them all
	flags := []*pflag.Flag{root.PersistentFlags().Lookup("config")}
	for _, name := range []string{"group", "output", "socket", "yes"} {
		flags = append(flags, drill.Flags().Lookup(name))
	}
	return flags
}

// sections returns the section of a command, and those of its subcommands.
func sections(c *cobra.Command, common []*pflag.Flag) string {
	if c.Hidden {
		return ""
	}
	var own []*pflag.Flag
	var shared []string
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		isSame := func(other *pflag.Flag) bool { return other.Name == f.Name && other.Usage == f.Usage }
		switch {
		case f.Hidden:
		case slices.ContainsFunc(common, isSame):
			shared = append(shared, "`--"+f.Name+"`")
		default:
			own = append(own, f)
		}
	})

	var text strings.Builder
	fmt.Fprintf(&text, "\n### %s\n\n`%s %s`: %s.\n", c.CommandPath(), c.Parent().CommandPath(), c.Use, c.Short)
	if c.Long != "" {
		text.WriteString("\n" + paragraphs(c.Long))
	}
	text.WriteString(flagTable(own))
	if len(shared) > 0 {
		fmt.Fprintf(&text, "\nCommon flags: %s.\n", strings.Join(shared, ", "))
	}
	if len(c.Aliases) > 0 {
		fmt.Fprintf(&text, "\nAlias: `%s`.\n", strings.Join(c.Aliases, "`, `"))
	}
	if c.Example != "" {
		text.WriteString("\nExamples:\n\n")
	}
	for example := range strings.Lines(c.Example) {
		fmt.Fprintf(&text, "- `%s`\n", strings.TrimSpace(example))
	}
	for _, sub := range c.Commands() {
		text.WriteString(sections(sub, common))
	}
	return text.String()
}

func flagTable(flags []*pflag.Flag) string {
	if len(flags) == 0 {
		return ""
	}
	var table strings.Builder
	table.WriteString("\n| flag | meaning |\n|---|---|\n")
	for _, f := range flags {
		value, meaning := pflag.UnquoteUsage(f)
		name := strings.TrimSpace("--" + f.Name + " " + value)
		if f.Shorthand != "" {
			name = "-" + f.Shorthand + ", " + name
		}
		if !slices.Contains([]string{"", "false", "0", "0s", "[]"}, f.DefValue) {
			meaning += " (default `" + f.DefValue + "`)"
		}
		inCell := strings.NewReplacer("|", `\|`).Replace
		fmt.Fprintf(&table, "| `%s` | %s |\n", inCell(name), inCell(meaning))
	}
	return table.String()
}

var (
	// helpItem is the beginning of an item of an indented list, such as "  crash     the holder closes its gate".
	helpItem = regexp.MustCompile(`(?m)^  (\S+(?: \S+)*)  +`)
	// wrappedLine is the break between two lines of a paragraph or of an item.
	wrappedLine = regexp.MustCompile(`(\S)\n *([^\s-]|--|-\w)`)
)

// paragraphs returns a help text, which is wrapped for a terminal, with each paragraph and each item on one line.
func paragraphs(help string) string {
	return wrappedLine.ReplaceAllString(helpItem.ReplaceAllString(help, "- `$1`: "), "$1 $2") + "\n"
}
