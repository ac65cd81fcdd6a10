package deploy

import (
	"encoding/json"
	"io"
	"maps"
	"net/mail"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// mailOf runs the mail hook with a sendmail that prints its arguments and its input.
func mailOf(t *testing.T, kind, state, text string, options ...string) (arguments, message string) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "sendmail"), []byte("#!/bin/sh\necho \"$*\"\ncat\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	event, err := json.Marshal(map[string]map[string]string{"details": {"reason": text, "state": state, "text": text}})
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("examples/event-mail.sh", append(options, "a@example.org", "b@example.org", "INSTANCE", text, "EVENT", "100")...)
	cmd.Env = []string{"PATH=" + dir + ":/usr/bin:/bin", "VIPD_EVENT=" + kind, "VIPD_REASON=" + text, "VIPD_JSON=" + string(event)}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	arguments, message, _ = strings.Cut(string(out), "\n")
	return arguments, message
}

func TestMailHookLetsNoTextAddAHeader(t *testing.T) {
	for _, text := range []string{
		"x\nBcc: c@example.org", "x\rBcc: c@example.org\r\n.\r\n", `x,"state":"FAULT"`,
		`x\nBcc: c@example.org %s $(id)`, strings.Repeat("主机", 999),
	} {
		arguments, message := mailOf(t, "state_changed", "MASTER", text, "-f", "vipd@example.org")
		m, err := mail.ReadMessage(strings.NewReader(message))
		if err != nil {
			t.Fatalf("%v:\n%s", err, message)
		}
		body, _ := io.ReadAll(m.Body)
		headers := strings.Join(slices.Sorted(maps.Keys(m.Header)), " ")
		if arguments != "-i -f vipd@example.org -- a@example.org b@example.org" || m.Header.Get("To") != "a@example.org, b@example.org" ||
			headers != "Auto-Submitted Content-Transfer-Encoding Content-Type From Mime-Version Subject To" ||
			len(text) < 99 && !strings.HasSuffix(m.Header.Get("Subject"), "Entering MASTER state") ||
			strings.Contains(message, "\r") || !strings.HasPrefix(string(body), text[:1]) ||
			slices.ContainsFunc(strings.Split(message, "\n"), func(line string) bool { return len(line) > 998 }) {
			t.Errorf("%.40q: sendmail %s\n%s", text, arguments, message)
		}
	}
}

func TestMailHookSendsOnlyAlerts(t *testing.T) {
	for event, want := range map[string]bool{
		"state_changed FAULT":     true,
		"state_changed FAULT -n":  false,
		"state_changed BACKUP -n": true,
		"hook_failed MASTER":      true,
		"status_critical MASTER":  true,
		"lease_gained MASTER":     false,
	} {
		words := strings.Fields(event)
		if _, message := mailOf(t, words[0], words[1], "text", words[2:]...); (message != "") != want {
			t.Errorf("%s: got %q", event, message)
		}
	}
}
