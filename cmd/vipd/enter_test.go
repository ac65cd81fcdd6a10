package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/vipd/vipd/deploy"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/setup"
)

func TestTheFirstCommandNamesWhatIsMissing(t *testing.T) {
	dir := t.TempDir()
	paths := fmt.Sprintf("data_dir: %[1]s/data\nsocket: %[1]s/fresh.sock\nvip: {interface: lo, addresses: [192.0.2.100]}\n", dir)
	for text, want := range map[string]string{
		deploy.Configuration:                    "--vip",
		"node: {address: 192.0.2.77}\n" + paths: "192.0.2.77 is not an address of this host",
	} {
		o := options{config: filepath.Join(dir, "fresh.yaml")}
		write(t, o.config, text)
		_, err := o.readyToEnter(t.Context(), setup.Request{}, "")
		if said := hint.Text(err); !strings.Contains(said, want) || strings.Contains(said, "systemctl start") {
			t.Errorf("got %q, want %q", said, want)
		}
	}
}

func TestTheHelpListsWhatTheUnitsCallApart(t *testing.T) {
	var names []string
	for _, c := range newRoot().Commands() {
		if c.GroupID == groupUnits {
			names = append(names, c.Name())
		}
	}
	if got := strings.Join(names, " "); got != "close release run" {
		t.Errorf("got %s", got)
	}
}
