package keepalived

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func announcesChecks(todo string) bool { return strings.HasPrefix(todo, FailingChecks) }

func TestChecksThatMayFailByDesignAreAnnouncedOnce(t *testing.T) {
	for text, want := range map[string]string{
		scriptText("a", "weight 10") + scriptText("b") + instanceText("A", 100, "track_script {\na\nb\n}") +
			instanceText("B", 101, "track_script { a }"): "a, b.",
		instanceText("A", 100, "track_interface { eth1 }"): "",
		"vrrp_script a {\nscript \"pidof nginx\"\nweight 2\n}\n" +
			instanceText("A", 100, "track_script { a }", `notify_backup "/bin/systemctl stop nginx"`): "",
	} {
		found := slices.DeleteFunc(importTexts(t, text, text).Todo, func(todo string) bool { return !announcesChecks(todo) })
		if len(found) != min(len(want), 1) || (want != "" && !strings.HasPrefix(found[0], FailingChecks+want)) {
			t.Errorf("got %q, want %q for\n%s", found, want, text)
		}
	}
}

func TestTheWarningsAboutAFileAreAnnouncedOnce(t *testing.T) {
	text := "vrrp_script a {\nscript \"</dev/tcp/10.0.0.100/80\"\n}\n" + instanceText("A", 100, "track_script { a }")
	if todo := strings.Join(importTexts(t, text, text).Todo, "\n"); strings.Count(todo, "when: holder") != 1 {
		t.Error(todo)
	}
}

func TestEachHintAboutAScriptIsGivenOnce(t *testing.T) {
	dir := writeFiles(t, map[string]string{
		"keepalived.conf": instanceText("A", 100, `notify_master "/opt/ha.sh up"`, `notify_backup "/opt/ha.sh down"`),
		"ha.sh":           "#!/bin/sh\npidof keepalived\npgrep keepalived\n",
	})
	in, err := Open(filepath.Join(dir, "keepalived.conf"))
	if err != nil {
		t.Fatal(err)
	}
	r, err := Import([]Host{{in, "10.0.0.1"}}, Options{Read: Files})
	if err != nil {
		t.Fatal(err)
	}
	report := slices.Clone(r.Todo)
	for _, line := range r.Lines {
		report = append(report, line.Rest)
	}
	if text := strings.Join(report, "\n"); strings.Count(text, "looks for keepalived") != 1 || !strings.Contains(text, "/opt/ha.sh:2, /opt/ha.sh:3 looks") {
		t.Error(text)
	}
}
