package main

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/control"
)

func TestJoinFailsUnlessThePairExists(t *testing.T) {
	const token = "vipd1.I0YNUzedyh3dA0QN8DrK8GyDs4LirWoiew3jLtLUktwUHy0-EG8OX9zFs2CmElvJ3kAluw"
	for answer, want := range map[string]int{
		`{"cluster": "c1", "pair": "available"}`:             0,
		`{"cluster": "c1", "pair_failure": "vm1 is silent"}`: control.CodeFailed,
	} {
		socket := serveSocket(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, answer) })
		var stdout, stderr strings.Builder
		code := run(t.Context(), []string{"join", "192.0.2.1", "--token", token, "--socket", socket}, strings.NewReader(""), &stdout, &stderr)
		saysWhy := strings.Contains(stderr.String(), "vm1 is silent")
		if code != want || saysWhy != (want != 0) || !strings.Contains(stdout.String(), "joined cluster c1") {
			t.Errorf("%s: exit %d, want %d\n%s%s", answer, code, want, &stdout, &stderr)
		}
	}
}
