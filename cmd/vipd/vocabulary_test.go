package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestTheUsualCommandNamesLeadSomewhere(t *testing.T) {
	if c, _, err := newRoot().Find([]string{"switchover", "vm2"}); err != nil || c.Name() != "transfer" {
		t.Errorf("switchover is %s: %v", c.Name(), err)
	}
	for typed, want := range map[string]string{"failover": "vipd transfer", "members": "vipd status", "list": "vipd status"} {
		var out strings.Builder
		if code := run(t.Context(), []string{typed}, strings.NewReader(""), &out, &out); code != 2 || !strings.Contains(out.String(), want) {
			t.Errorf("vipd %s: exit code %d: %s", typed, code, &out)
		}
	}
}

func TestHelpUsesStandardTerms(t *testing.T) {
	dialect := regexp.MustCompile(`(?i)\b(unwell|anew|mend(ed)?|foretold|for ever|strange hands|floating address)\b`)
	var visit func(*cobra.Command)
	visit = func(c *cobra.Command) {
		if word := dialect.FindString(c.Short + " " + c.Long + " " + c.Flags().FlagUsages()); word != "" {
			t.Errorf("the help of %s says %q", c.CommandPath(), word)
		}
		for _, sub := range c.Commands() {
			visit(sub)
		}
	}
	visit(newRoot())
}
