package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/test/testkit"
)

// tools/verify only replaces lines, so it would never record a part that has none.
func TestTheRecordHasALineForEachPart(t *testing.T) {
	list, err := exec.Command(filepath.Join(root, "tools/verify"), "list").Output()
	if err != nil {
		t.Fatal(err)
	}
	record := testkit.Read(t, filepath.Join(root, "tools/verified.txt"))
	recorded := regexp.MustCompile(`(?m)^[^#\s]+`).FindAllString(record, -1)
	if diff := cmp.Diff(strings.Fields(string(list)), recorded); diff != "" {
		t.Errorf("-tools/stages.sh +tools/verified.txt:\n%s", diff)
	}
}

const fakeStages = `narrowing=(ROWS)
stage one
part one real '' true
part dice-1 virtual,random '' 'test "$SEED" = 7'
part dice-2 real,random '' 'test "$RAPID_SEED" = 7'
stage two
part broken real '' 'echo evidence; false; true'
part last real '' true
`

// fakeCheckout returns a checkout with tools/verify and fakeStages, in which git reports the commit 12345678 and the
// changes in $CHANGES.
func fakeCheckout(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	tools := filepath.Join(dir, "tools")
	if err := os.Mkdir(tools, 0o755); err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string]string{
		"verify":       testkit.Read(t, filepath.Join(root, "tools/verify")),
		"stages.sh":    fakeStages,
		"verified.txt": "one/one\none/dice-1\none/dice-2\ntwo/broken\ntwo/last\n",
		"parts.sh":     "",
		"deps":         "#!/bin/sh\n",
		"give-back":    "#!/bin/sh\n",
		"git":          "#!/bin/sh\nif [ $1 = status ]; then echo $CHANGES; else echo 12345678; fi\n",
	} {
		if err := os.WriteFile(filepath.Join(tools, name), []byte(content), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestVerifyRecordsThePartsThatPassWhole(t *testing.T) {
	for _, c := range []struct {
		command  string
		code     int
		recorded string
	}{
		{"SEED=7 verify", 1, "one/one one/dice-1 one/dice-2 two/last"},
		{"SEED=7 verify one", 0, "one/one one/dice-1 one/dice-2"},
		{"SEED=7 verify dice last", 0, "one/dice-1 one/dice-2 two/last"},
		{"verify one/one", 0, "one/one"},
		{"verify dice-1", 1, ""}, // a new seed
		{"verify broken", 1, ""},
		{"verify last unknown", 2, ""},
		{"ROWS=some verify last", 0, ""},
		{"CHANGES=some verify last", 0, ""},
	} {
		dir := fakeCheckout(t)
		verify := exec.Command("bash", "-c", c.command)
		verify.Env = []string{"PATH=" + dir + "/tools:" + os.Getenv("PATH"), "TMPDIR=" + dir}
		out, _ := verify.CombinedOutput()
		var recorded []string
		for line := range strings.Lines(testkit.Read(t, filepath.Join(dir, "tools/verified.txt"))) {
			if strings.Contains(line, " 12345678 ") {
				recorded = append(recorded, strings.Fields(line)[0])
			}
		}
		if code := verify.ProcessState.ExitCode(); code != c.code || strings.Join(recorded, " ") != c.recorded {
			t.Errorf("%+v: exit code %d, recorded %q:\n%s", c, code, recorded, out)
		}
	}
}

func TestVerifyKeepsTheLogOfAFailedPart(t *testing.T) {
	dir := fakeCheckout(t)
	out, _ := exec.Command(filepath.Join(dir, "tools/verify"), "two").CombinedOutput()
	kept := regexp.MustCompile(`two/broken: FAILED \((.*failed.*)\)`).FindSubmatch(out)
	if kept == nil {
		t.Fatalf("verify names no log:\n%s", out)
	}
	if log := testkit.Read(t, filepath.Join(dir, string(kept[1]))); log != "evidence\n" {
		t.Errorf("the kept log has %q", log)
	}
}
