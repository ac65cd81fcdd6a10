package main

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/doctor"
)

func TestCheckCountsTheFenceAgentInTheStopTimeout(t *testing.T) {
	for timeout, warnings := range map[string]int{"90s": 0, "91s": 1} {
		v := checkFile(t.Context(), "-", strings.NewReader("node: {address: 10.11.12.4}\nvip: {interface: eth0, addresses: [10.11.12.20]}\n"+
			"hooks: {notify: /bin/true}\nfencing: {agent: fence_x, targets: {vm1: {plug: 1}}, timeout: "+timeout+"}\n"))
		if v.err != nil || len(v.Warnings) != warnings {
			t.Errorf("with %s: %+v", timeout, v)
		}
	}
}

func TestCheckSaysWhatFenceDummyIsForWithoutAWarning(t *testing.T) {
	cfg, err := config.Vet("-", strings.NewReader("node: {address: 10.11.12.4}\nvip: {interface: eth0, addresses: [10.11.12.20]}\n"+
		"fencing: {agent: fence_dummy, targets: {vm1: {plug: 1}}}\n"))
	if err != nil {
		t.Fatal(err)
	}
	if text, warnings := configText(cfg), doctor.OfFile(cfg).Inspect(t.Context()); !strings.Contains(text, "for tests only") || len(warnings) > 0 {
		t.Errorf("got %s, and the warnings %v", text, warnings)
	}
}
