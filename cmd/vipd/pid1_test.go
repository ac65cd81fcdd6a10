//go:build integration

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

// A script leaves processes behind, which process 1 must reap.
func TestAsProcess1OfAContainerVipdLeavesNoZombies(t *testing.T) {
	tier.CI(t)
	ownNetwork(t)
	dir := t.TempDir()
	script, orphans := filepath.Join(dir, "notify.sh"), filepath.Join(dir, "orphans")
	write(t, script, "#!/bin/sh\nfor i in 1 2 3 4 5; do setsid sh -c 'sleep 0.01; echo ended >>"+orphans+"' & done\n")
	if err := os.Chmod(script, 0o700); err != nil {
		t.Fatal(err)
	}
	config := configured(t, "10.11.12.4",
		fmt.Sprintf("node: {name: vm1, address: 10.11.12.4}\nvip: {interface: lo, addresses: [42.159.241.126]}\nhooks: {notify: %s}\n", script))
	d := &aDaemon{T: t, config: config, cmd: exec.Command(os.Args[0], "run", "--config", config), log: &buffer{}}
	d.cmd.Env, d.cmd.Stderr = append(os.Environ(), asVipd+"=1"), d.log
	d.cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID}
	if err := d.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.cmd.Process.Kill() })
	d.answers("init")
	d.says("vm1 is MASTER")

	done := func() bool {
		ended, _ := os.ReadFile(orphans)
		return strings.Count(string(ended), "ended") >= 10 && zombiesOf(t, d.cmd.Process.Pid) == 0 // BACKUP, then MASTER
	}
	testkit.Eventually(t, "the orphans have ended, and are no zombies", done)
	d.stop()
}

// zombiesOf counts the zombies among the children of a process.
func zombiesOf(t *testing.T, parent int) int {
	t.Helper()
	files, err := filepath.Glob("/proc/[0-9]*/stat")
	if err != nil {
		t.Fatal(err)
	}
	count := 0
	for _, file := range files {
		text, _ := os.ReadFile(file) // the process may have ended
		if strings.Contains(string(text), fmt.Sprintf(") Z %d ", parent)) {
			count++
		}
	}
	return count
}
