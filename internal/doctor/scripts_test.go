package doctor

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostfacts"
)

func TestScriptsWrittenForKeepalivedAreFound(t *testing.T) {
	files := fstest.MapFS{
		"etc/check":  {Data: []byte("#!/bin/sh\npidof nginx || systemctl stop keepalived\n")},
		"etc/notify": {Data: []byte("#!/bin/sh\nip address | grep 10.11.12.20/24\n")},
	}
	for checks, want := range map[string][]diag.Code{
		"":                                   {diag.CodeScriptUsesKeepalived, diag.CodeScriptExpectsPrefix},
		", {name: lvs, process: keepalived}": {diag.CodeScriptExpectsPrefix},
	} {
		cfg, err := config.Vet("-", strings.NewReader("node: {address: 10.11.12.4}\nvip: {interface: eth0, addresses: [10.11.12.20/24]}\n"+
			"hooks: {notify: /etc/notify}\nchecks: [{name: web, script: /etc/check}"+checks+"]\n"))
		if err != nil {
			t.Fatal(err)
		}
		found, err := withInspections(check{"other programs", otherPrograms}).run(t.Context(), &Host{cfg: cfg, files: files})
		if err != nil || len(found) != len(want) {
			t.Fatalf("got %v, %v, want %v", found, err, want)
		}
		for i, f := range found {
			if f.Code != want[i] || !strings.Contains(f.What, ":2 ") {
				t.Errorf("got %v, want %s", f, want[i])
			}
		}
	}
}

func TestAScriptMayExpectTheLengthOfAVIPThatIsAloneInItsSubnet(t *testing.T) {
	files := fstest.MapFS{"etc/notify": {Data: []byte("#!/bin/sh\nip address | grep 198.51.100.1/24\n")}}
	const file = "node: {address: 10.11.12.4}\nvip: {interface: eth9, addresses: [198.51.100.1/24]}\nhooks: {notify: /etc/notify}\n"
	cfg, err := config.Vet("-", strings.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	if found := (Subject{Config: cfg, Host: hostfacts.Of(cfg, files)}).Scripts(t.Context()); len(found) > 0 {
		t.Errorf("got %v", found)
	}
}
