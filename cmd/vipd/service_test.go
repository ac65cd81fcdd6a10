package main

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
)

// With fencing, `vipd service start` causes an election just after the leader has committed the order. `vipd service
// unmanage` succeeds without a leader.
func TestServiceStartDoesNotWarnOfTheElectionThatFollowsIt(t *testing.T) {
	status := control.Status{Diagnostics: []control.Diagnostic{diag.NoLeader()}}
	socket := serveSocket(t, func(w http.ResponseWriter, _ *http.Request) {
		if err := json.NewEncoder(w).Encode(status); err != nil {
			t.Error(err)
		}
	})
	for command, warns := range map[string]bool{"start": false, "unmanage": true} {
		var stdout, stderr strings.Builder
		args := []string{"service", command, "--socket", socket}
		code := run(t.Context(), args, strings.NewReader(""), &stdout, &stderr)
		if code != 0 || strings.Contains(stderr.String(), "reaches no leader") != warns {
			t.Errorf("vipd service %s: exit code %d, and %q; want a warning: %t", command, code, &stderr, warns)
		}
	}
}
