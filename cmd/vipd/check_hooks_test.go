package main

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/config"
)

func TestCheckAdvisesAShorterTimeoutOnlyForHooksThatAreAwaited(t *testing.T) {
	for keys, awaited := range map[string]bool{"": true, ", detach: true": false, ", detach: true, timeout: 20s": true} {
		cfg, err := config.Vet("-", strings.NewReader("node: {address: 10.11.12.4}\nvip: {interface: eth0, addresses: [10.11.12.20]}\n"+
			"hooks: {notify: /bin/true"+keys+"}\n"))
		if err != nil {
			t.Fatal(err)
		}
		if text := configText(cfg); strings.Contains(text, "shorten hooks.timeout") != awaited {
			t.Errorf("with %q: %s", keys, text)
		}
	}
}
