package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/election/trust"
)

func TestATokenMayBeBrokenIntoLines(t *testing.T) {
	whole := "vipd1."
	for _, err := trust.ParseToken(whole); err != nil && len(whole) < 200; _, err = trust.ParseToken(whole) {
		whole += "A"
	}
	broken := whole[:20] + "\r\n  " + whole[20:40] + "\n" + whole[40:] + "\n"
	for _, flag := range []string{broken, "-"} {
		c := &cobra.Command{}
		c.SetIn(strings.NewReader(broken))
		if got, err := givenToken(t.Context(), c, flag); got != whole || err != nil {
			t.Errorf("--token %q: got %q, %v", flag, got, err)
		}
	}
}
