package main

import (
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/keepalived"
)

// controls are a CSI and a right-to-left override, which JSON encoders leave alone.
const controls = "\u009b\u202e"

func TestOnlyTheirOwnerCanReadImportedFiles(t *testing.T) {
	to := filepath.Join(t.TempDir(), "new")
	names, err := save([]keepalived.File{{Host: "vm1", Name: "vipd.yaml"}, {Host: "vm1", Name: "keepalived.conf"}}, to)
	if err != nil || len(names) != 2 {
		t.Fatal(names, err)
	}
	err = filepath.Walk(to, func(name string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() && info.Mode() != 0o600 {
			t.Errorf("%s has the mode %v", name, info.Mode())
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestEventsInJSONHaveNoControls(t *testing.T) {
	var out strings.Builder
	c := new(cobra.Command)
	c.SetOut(&out)
	if err := (&options{format: formatJSON}).showEvents(c, []events.Event{{Message: controls}}); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(out.String(), `\u009b\u202e`) {
		t.Errorf("%q", out.String())
	}
}

func TestTheFilesOfAReportHaveNoControls(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "vipd.yaml")
	write(t, file, "node: {name: vm1, address: 10.11.12.4}\nvip: {interface: eth0, addresses: [10.11.12.20]}\nsocket: "+dir+"/vipd.sock\n")
	b, err := newBundle(file)
	if err != nil {
		t.Fatal(err)
	}
	b.daemon = control.NewClient(filepath.Join(dir, "marker"+controls), "vipd") // its errors quote the path
	isEscaped := false
	for _, p := range b.parts(t.Context()) {
		if strings.ContainsAny(p.text, controls) {
			t.Errorf("%s: %q", p.name, p.text)
		}
		isEscaped = isEscaped || strings.Contains(p.text, `marker\u009b\u202e`)
	}
	if !isEscaped {
		t.Error("no part has the text")
	}
}

func TestTheTokenOfACutoverAdmitsAllBackupsAndAWitness(t *testing.T) {
	for backups, want := range map[int]int{0: 0, 1: 0, 2: 2, 3: 4, 4: 4} {
		if got := foundingFor(backups).Uses; got != want {
			t.Errorf("%d backups: %d uses, want %d", backups, got, want)
		}
	}
}
