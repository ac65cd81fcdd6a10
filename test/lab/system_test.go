//go:build integration

package lab

import "testing"

// Some lines, such as `systemctl enable`, succeed without systemd, so a test may take their success for the end of the boot.
func TestSystemTakesNoLineBeforeSystemdListens(t *testing.T) {
	t.Parallel()
	system := bootSystemd(t, newTestLab(t, Config{Hosts: 1}).Hosts[0], vipdOf(t), map[string]string{
		"etc/systemd/system/lab.target":                "[Unit]\nWants=dbus.socket\n",
		"usr/local/lib/systemd/system-generators/slow": "#!/bin/sh\nsleep 1\n", // systemd runs generators before it listens
	})
	var r Result
	if err := WaitFor(long, func() (_ bool, err error) {
		r, err = system.Type(t.Context(), "systemctl show --property=Version")
		return err == nil, nil
	}); err != nil {
		t.Fatal(err)
	}
	if r.Code != 0 {
		t.Errorf("the first line does not reach systemd: %s", r.Stderr)
	}
}
