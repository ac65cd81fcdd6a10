//go:build integration

package lab

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
)

// A script that runs during the restart must not go on unobserved, and a service that a hook has left running must.
func TestRestartEndsRunningScriptsAndKeepsTheService(t *testing.T) {
	t.Parallel()
	s := bareSession(t)
	h := s.Hosts[0]
	script := func(name, text string) string {
		path, err := h.WriteFile(name, "#!/bin/sh\ncd "+h.Dir+"\n"+text, 0o755)
		if err != nil {
			t.Fatal(err)
		}
		return path
	}
	cfg := VipdConfig{
		Binary: vipdOf(t), Detect: detect,
		Notify: script("notify.sh", `[ $3 = MASTER ] || exit 0; sh -c 'echo $$ >service; until [ -e done ]; do echo line; sleep 0.1; done' &`),
		More:   "cloud: {interval: 1s, script: " + script("cloud.sh", `[ -e slow ] || exit 0; rm slow; sh -c 'echo $$ >client; exec sleep 100'; exit 2`) + "}",
	}
	s.starts(t, h, func() (*Daemon, error) { return h.StartVipd(cfg) })
	s.types(t, h, 0, "init")
	// stat returns the fields of proc_pid_stat(5) for the process in a PID file; none if that has been reaped.
	stat := func(file string) []string {
		pid, _ := os.ReadFile(filepath.Join(h.Dir, file))
		text, _ := os.ReadFile(filepath.Join("/proc", cmp.Or(strings.TrimSpace(string(pid)), "0"), "stat"))
		return strings.Fields(string(text))
	}
	runs := func(file string) bool { fields := stat(file); return len(fields) > 2 && fields[2] != "Z" }
	testkit.Eventually(t, "the service runs", func() bool { return runs("service") })
	script("slow", "")
	testkit.Eventually(t, "the provider's client runs", func() bool { return runs("client") })

	s.types(t, h, 0, "restart")
	testkit.Eventually(t, "the client has ended", func() bool { return !runs("client") })
	if s.types(t, h, 0, "restart"); !runs("service") {
		t.Error("the service has ended")
	}
	script("done", "")
	testkit.Eventually(t, "the daemon has no children left", func() bool {
		lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", s.daemons[h].PID()))
		var all string
		for _, list := range lists {
			text, _ := os.ReadFile(list)
			all += string(text)
		}
		return len(lists) > 0 && all == ""
	})
}
