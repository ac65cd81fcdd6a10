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

func TestFileWarningsAreFoundUnlessTheDaemonReportsThem(t *testing.T) {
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
	h := &Host{cfg: cfg}
	warning := diag.CheckTargetsVIP("web", netip.MustParseAddr("192.0.2.10"))
	findings := func() []Finding {
		all := h.inspect(t.Context(), "configuration")
		return slices.DeleteFunc(all, func(f Finding) bool { return f.Code != warning.Code })
	}
	if found := findings(); len(found) != 1 || found[0].Remedy == "" {
		t.Errorf("without a daemon: %+v", found)
	}
	h.status.Diagnostics = []control.Diagnostic{warning}
	if found := findings(); len(found) != 0 {
		t.Errorf("with a daemon: %+v", found)
	}
}

func TestEachInspectionBelongsToACheck(t *testing.T) {
	for _, i := range inspections() {
		if !slices.ContainsFunc(checks(), func(c check) bool { return c.name == i.Name }) {
			t.Errorf("no check has the name %q, so vipd doctor would omit that inspection", i.Name)
		}
	}
}
