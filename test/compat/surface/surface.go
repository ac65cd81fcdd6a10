// Package surface derives from the code the names that users rely on, one per line, and compares them with
// the committed list surface.txt. A name leaves that list only on purpose, and a stored one never does.
package surface

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/test/testkit"
)

const updateCommand = "go test ./cmd/vipd -run TestThePublicSurfaceOnlyGrows -update"

// Check fails the test if the list has a name that now lacks, or the reverse. Under the flag -update it adds the new
// names to the list, and removes those that [mayGo]. root is the directory of the module.
func Check(t testing.TB, root string, now []string) {
	t.Helper()
	file := filepath.Join(root, "test", "compat", "surface", "surface.txt")
	listed := strings.FieldsFunc(testkit.Read(t, file), func(r rune) bool { return r == '\n' })
	announced := quotedInNextRelease(testkit.Read(t, filepath.Join(root, "CHANGELOG.md")))
	gone := without(listed, now)
	needed := slices.DeleteFunc(slices.Clone(gone), func(line string) bool { return mayGo(line, announced) })
	if len(needed) > 0 {
		t.Errorf("users rely on these names, and they are gone. Bring a stored one back. For any other, you may instead "+
			"quote it in an upgrade step in CHANGELOG.md:\n%s", strings.Join(needed, "\n"))
	}
	if flag.Lookup("update").Value.String() == "true" { // of testkit
		all := without(slices.Concat(now, needed), nil)
		if err := os.WriteFile(file, []byte(strings.Join(all, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if removed := without(gone, needed); len(removed) > 0 {
		t.Errorf("these names are gone; if the previous release does not need them, run `%s`:\n%s", updateCommand, strings.Join(removed, "\n"))
	}
	if added := without(now, listed); len(added) > 0 {
		t.Errorf("these names are new; if they are meant to stay for good, run `%s`:\n%s", updateCommand, strings.Join(added, "\n"))
	}
}

// mayGo reports whether a line may leave the list. A stored name never may, and one that only peers use always may.
// Any other must be announced, by itself or by the name of what contains it.
func mayGo(line string, announced []string) bool {
	kind, names, _ := strings.Cut(line, " ")
	switch kind {
	case "stored":
		return false
	case "peer":
		return true
	}
	return slices.ContainsFunc(announced, func(name string) bool {
		return regexp.MustCompile(`(^| |\[\])` + regexp.QuoteMeta(name) + `($|[.\[]| \w+$| label )`).MatchString(names)
	})
}

// quotedInNextRelease returns what the first section of a changelog has in backquotes.
func quotedInNextRelease(changelog string) (quoted []string) {
	_, sections, _ := strings.Cut(changelog, "\n## ")
	first, _, _ := strings.Cut(sections, "\n## ")
	for _, match := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(first, -1) {
		quoted = append(quoted, match[1])
	}
	return quoted
}

// without returns the lines of a that b lacks, sorted and each once.
func without(a, b []string) []string {
	b = slices.Sorted(slices.Values(b))
	return slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(a))), func(line string) bool {
		_, found := slices.BinarySearch(b, line)
		return found
	})
}

// Commands lists c and all commands below it, with their aliases and flags. Hidden ones count too.
func Commands(c *cobra.Command) []string {
	var lines []string
	for _, name := range append([]string{c.Name()}, c.Aliases...) {
		lines = append(lines, "command "+strings.TrimSuffix(c.CommandPath(), c.Name())+name)
	}
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		value := ""
		if f.NoOptDefVal == "" {
			value = " VALUE"
		}
		lines = append(lines, "flag "+c.CommandPath()+" --"+f.Name+value)
		if f.Shorthand != "" {
			lines = append(lines, "flag "+c.CommandPath()+" -"+f.Shorthand+value)
		}
	})
	for _, sub := range c.Commands() {
		lines = append(lines, Commands(sub)...)
	}
	return lines
}

// Events lists the kinds of events with their journal ids, the codes of diagnostics, and the states that hooks are told.
func Events() []string {
	var lines []string
	for _, k := range events.Kinds() {
		lines = append(lines, "event "+k.Name+" "+k.ID)
	}
	for _, e := range diag.Catalog() {
		lines = append(lines, "diagnostic "+string(e.Code))
	}
	for _, state := range hooks.States() {
		lines = append(lines, "hook state "+state)
	}
	return lines
}
