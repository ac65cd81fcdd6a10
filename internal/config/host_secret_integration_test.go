//go:build integration

package config

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestSecretIsReadAtEachUse(t *testing.T) {
	for _, mode := range []string{"600", "400"} {
		dir := playground(t)
		lay(t, dir, "k "+mode+" 0")
		file := filepath.Join(dir, "k")
		fill(t, file, "\n "+secret+"\t\n")
		c := accepted(t, smallest+strings.Replace(expecting, "DIR", dir, 1))
		if err := c.checkAgainst(vm1()); err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{secret, strings.ToUpper(secret)} {
			fill(t, file, want+"\n")
			if got, err := c.Secret(); err != nil || string(got) != want {
				t.Errorf("the secret is %q, %v; want %q", got, err, want)
			}
		}
	}
}
