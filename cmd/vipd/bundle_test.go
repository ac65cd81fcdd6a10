package main

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/view/explain"
)

func TestAReportHasEachRecentEventOnce(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		moved, from time.Time
	}{
		"no move":       {time.Time{}, now.Add(-explain.Before)},
		"an old move":   {now.Add(-time.Hour), now.Add(-explain.Before)},
		"a recent move": {now.Add(-explain.After - time.Minute), now.Add(-time.Minute)},
	} {
		if got := laterThan(control.Change{Time: c.moved}, now); !got.From.Equal(c.from) || !got.To.Equal(now) {
			t.Errorf("%s: the later events are those from %v to %v, want from %v", name, got.From, got.To, c.from)
		}
	}
}

func TestAReportHasTheEventsLongAfterTheLastMove(t *testing.T) {
	dir := t.TempDir()
	cluster := newSimulated(t)
	cluster.listen(t, filepath.Join(dir, "vm1.sock"), "vm1", "")
	config := filepath.Join(dir, "vm1.yaml")
	write(t, config, strings.ReplaceAll(`node: {name: vm1, address: 10.11.12.4}
vip: {interface: eth0, addresses: [42.159.241.126]}
data_dir: DIR/data
socket: DIR/vm1.sock
`, "DIR", dir))
	typed := func(args ...string) {
		t.Helper()
		var errs strings.Builder
		if cluster.run(t, append([]string{"--config", config}, args...), strings.NewReader(""), io.Discard, &errs) != 0 {
			t.Fatal(errs.String())
		}
	}
	typed("init")
	for end := cluster.Now().Add(explain.After + time.Minute); cluster.Now().Before(end); {
		cluster.Wait()
	}
	typed("freeze")
	file := filepath.Join(dir, "report.tar.gz")
	typed("report", file)

	texts := make(map[string]string)
	for _, p := range unpack(t, file) {
		texts[p.name] = p.text
	}
	const move, freeze = `"kind": "holder_changed"`, `"code": "frozen"`
	if text := texts["events.json"]; !strings.Contains(text, move) || strings.Contains(text, freeze) {
		t.Errorf("events.json should have the move, and not the freeze:\n%s", text)
	}
	if text := texts["later.json"]; !strings.Contains(text, freeze) || strings.Contains(text, move) {
		t.Errorf("later.json should have the freeze, and not the move:\n%s", text)
	}
}

func TestAReportHasNoSecretAndOnlyItsOwnerCanReadIt(t *testing.T) {
	dir := t.TempDir()
	cluster := newSimulated(t)
	cluster.listen(t, filepath.Join(dir, "vm1.sock"), "vm1", "")
	secrets := []string{"hunter2", "correct-horse", "xyzzy", "plugh", "aGVsbG8", "tr0ub4dor", "waldo"}
	write(t, filepath.Join(dir, "secret"), secrets[3])
	config := filepath.Join(dir, "vm1.yaml")
	write(t, config, strings.NewReplacer("DIR", dir).Replace(`node: {name: vm1, address: 10.11.12.4}
vip: {interface: eth0, addresses: [42.159.241.126]}
checks: # the password is hunter2
  - {name: db, script: [/etc/vipd/db.sh, correct-horse]}
  - {name: web, http: {url: "http://127.0.0.1/healthz?token=xyzzy"}}
hooks: {notify: /etc/vipd/notify.sh --password hunter2, event: /etc/vipd/event.sh vipd1.aGVsbG8, master: [/etc/vipd/master.sh, tr0ub4dor]}
drill: {probe: "http://42.159.241.126/?key=waldo"}
cluster: {expect: [10.11.12.4, 10.11.12.5, 10.11.12.6], secret_file: DIR/secret}
data_dir: DIR/data
socket: DIR/vm1.sock
`))
	file := filepath.Join(dir, "report.tar.gz")
	var out, errs strings.Builder
	typed := func(args ...string) int {
		return cluster.run(t, append([]string{"--config", config}, args...), strings.NewReader(""), &out, &errs)
	}
	if code := typed("init") + typed("report", file); code != 0 {
		t.Fatal(errs.String())
	}
	if info, err := os.Stat(file); err != nil || info.Mode() != 0o600 {
		t.Errorf("%v: %v", info, err)
	}
	parts := unpack(t, file)
	var names []string
	for _, p := range parts {
		names = append(names, p.name)
		for _, secret := range secrets {
			if strings.Contains(p.text, secret) {
				t.Errorf("%s has %s:\n%s", p.name, secret, p.text)
			}
		}
	}
	if d := cmp.Diff([]string{"versions.txt", "status.json", "explain.txt", "events.json", "later.json", "vipd.yaml", "log.txt"}, names); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
	for i, want := range []string{
		"Linux", `"name": "vm1"`, "vm1 became the first holder", `"kind": "holder_changed"`,
		`"members": []`, "/etc/vipd/db.sh",
	} {
		if !strings.Contains(parts[i].text, want) {
			t.Errorf("%s lacks %s:\n%s", names[i], want, parts[i].text)
		}
	}
	if typed("report", file) == 0 {
		t.Error("a file was replaced")
	}
}

func unpack(t *testing.T, file string) (parts []part) {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	packed, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	for archive := tar.NewReader(packed); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return parts
		}
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(archive)
		if err != nil {
			t.Fatal(err)
		}
		parts = append(parts, part{path.Base(header.Name), string(text)})
	}
}
