package doctor

import (
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
)

func TestWarningIsPrintedOnceWithAndWithoutADaemon(t *testing.T) {
	const text = "node: {name: vm1, address: 10.11.12.4}\nvip: {interface: eth0, addresses: [192.0.2.10]}\n" +
		"checks: [{name: web, tcp: 192.0.2.10:80}]\n"
	file := filepath.Join(t.TempDir(), "vipd.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, err := config.Load(file)
	if err != nil {
		t.Fatal(err)
	}
	h := &Host{cfg: cfg, files: tree{}}
	warning := diag.CheckTargetsVIP("web", netip.MustParseAddr("192.0.2.10"))
	findings := func() []Finding {
		var all []Finding
		for _, c := range []check{{daemonCheck, daemonWarns}, withInspections(check{"configuration", onlyInspections})} {
			found, _ := c.run(t.Context(), h)
			for _, f := range found {
				f.Check = c.name
				all = append(all, f)
			}
		}
		r := Report{Findings: all}
		r.merge("vm1")
		return slices.DeleteFunc(r.Findings, func(f Finding) bool { return f.Code != warning.Code })
	}
	if found := findings(); len(found) != 1 || found[0].Remedy == "" {
		t.Errorf("without a daemon: %+v", found)
	}
	h.status.Diagnostics = []control.Diagnostic{warning}
	if found := findings(); len(found) != 1 || found[0].Check != "configuration" {
		t.Errorf("with a daemon: %+v", found)
	}
	h.status.Diagnostics[0].Subject = "another check"
	if found := findings(); len(found) != 2 {
		t.Errorf("with a daemon that warns of another check: %+v", found)
	}
}

func TestEachInspectionBelongsToACheck(t *testing.T) {
	for _, i := range inspections() {
		if !slices.ContainsFunc(checks(), func(c check) bool { return c.name == i.Name }) {
			t.Errorf("no check has the name %q, so vipd doctor would omit that inspection", i.Name)
		}
	}
}
