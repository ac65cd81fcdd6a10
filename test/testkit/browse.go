package testkit

import (
	"bytes"
	"context"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func browser(t testing.TB) string {
	t.Helper()
	names := []string{"chromium-headless-shell", "google-chrome", "chromium"}
	for _, name := range names {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	t.Fatalf("this test needs one of %q: sudo tools/deps browser", names)
	return ""
}

// Browse opens a page in Chromium and runs its scripts. It returns the document, and what the browser
// wrote to the console: errors of scripts, and what a policy of the page has refused. flags are
// further flags of Chromium.
func Browse(t testing.TB, url string, flags ...string) (document, console string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	args := append([]string{
		"--headless", "--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
		"--disable-component-update", "--disable-sync", "--disable-dev-shm-usage", "--enable-logging=stderr",
		"--user-data-dir=" + filepath.Join(t.TempDir(), "profile"), "--dump-dom",
	}, flags...)
	cmd := exec.CommandContext(ctx, browser(t), append(args, url)...)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd.Path, err, stderr.String())
	}
	for line := range strings.Lines(stderr.String()) {
		if strings.Contains(line, "CONSOLE") {
			console += line
		}
	}
	return stdout.String(), console
}
