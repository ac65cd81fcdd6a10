package doctor

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/internal/diag"
)

func TestFileWarningsAreFoundUnlessTheDaemonReportsThem(t *testing.T) {
	const text = "node: {name: vm1, address: 10.11.12.4}\nvip: {interface: eth0, addresses: [192.0.2.10]}\n" +
		"services: [{ocf: a:Filesystem, params: {fstype: nfs}}, mariadb]\n"
	file := filepath.Join(t.TempDir(), "vipd.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, err := config.Load(file)
	if err != nil {
		t.Fatal(err)
	}
	h := &Host{cfg: cfg}
	if found := h.fileWarnings(); len(found) != 1 || found[0].Code != diag.CodeStorageUnfenced || found[0].Remedy == "" {
		t.Errorf("without a daemon: %+v", found)
	}
	h.status.Diagnostics = []control.Diagnostic{diag.WriterUnfenced("mariadb.service", "Filesystem", false)}
	h.status.Warnings = []string{h.status.Diagnostics[0].Text}
	if found := h.fileWarnings(); len(found) != 0 {
		t.Errorf("with a daemon: %+v", found)
	}
}
