//go:build integration

package ocf

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/vipd/vipd/test/tier"
)

// installed runs meta-data of the installed agents, without a network and with a /run of their own.
type installed struct{ Runner }

func (installed) Run(ctx context.Context, r *Resource, c Call) (int, string, error) {
	cmd := exec.CommandContext(ctx, "unshare", "--net", "--mount", "sh", "-c", `mount -t tmpfs run /run && exec "$0" "$1"`, r.Path(), c.Action)
	cmd.Env = append(r.environment(), "PATH=/usr/sbin:/usr/bin:/sbin:/bin")
	out, err := cmd.CombinedOutput()
	return 0, string(out), err
}

func TestInstalledAgentsAreRefusedByNameOrUsable(t *testing.T) {
	tier.CI(t)
	paths, _ := filepath.Glob(Root + "/resource.d/heartbeat/[A-Za-z]*")
	if len(paths) < 100 {
		t.Fatalf("there are %d agents: install resource-agents", len(paths))
	}
	for _, path := range paths {
		r := &Resource{Name: "x", Provider: "heartbeat", Type: filepath.Base(path)}
		if r.Refusal() != nil {
			continue
		}
		source, _ := os.ReadFile(path)
		m, problems := Inspect(t.Context(), installed{}, r)
		for _, err := range append(problems, r.sourceRefusal(source)) {
			if _, ofParam := errors.AsType[ParamError](err); err != nil && !ofParam {
				t.Errorf("%s: %v", r.Type, err)
			}
		}
		if span(m.advice("start").Timeout) == 0 || span(m.advice("stop").Timeout) == 0 {
			t.Errorf("%s: no timeouts in %v", r.Type, m.Actions)
		}
	}
}
