package doctor

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/testkit"
)

func TestFenceDevicesOfTheOtherHostsAreAsked(t *testing.T) {
	agent := testkit.Script(t, `#!/bin/sh
input=$(cat)
case $input in *action=status) ;; *) exit 1 ;; esac
case $input in *plug=on*) ;; *plug=off*) exit 2 ;; *) echo "no login with" $input; exit 1 ;; esac
`)
	file := filepath.Join(t.TempDir(), "vipd.yaml")
	text := "node: {name: vm1, address: 10.11.12.4}\nvip: {interface: eth0, addresses: [10.11.12.20]}\nsocket: /absent/vipd.sock\nfencing: {agent: " + agent +
		", params: {password: m4rker}, targets: {vm1: {plug: own}, vm2: {plug: on}, vm3: {plug: locked}, vm4: {plug: off4}, vm5: {plug: off5}}}\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, err := config.Load(file)
	if err != nil {
		t.Fatal(err)
	}
	h := &Host{cfg: cfg}
	h.status.Cluster.Members = []control.Member{{Name: "vm4"}, {Name: "vm5", Contact: new(control.Millis)}}
	found, err := fenceDevices(t.Context(), h)
	if err != nil || len(found) != 2 || found[0].What != "vm1 cannot fence vm3: exit status 1: no login with password=… plug=locked action=status" ||
		!strings.Contains(found[1].What, "vm5 is off (exit status 2), but it runs") {
		t.Errorf("got %+v, %v", found, err)
	}
}
