package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/vipd/vipd/test/testkit"
)

const root = "../.."

func mustFind(t *testing.T, module fs.FS) []test {
	t.Helper()
	tests, err := findTests(module)
	if err != nil {
		t.Fatal(err)
	}
	return tests
}

func TestEachTestBelongsToATier(t *testing.T) {
	members, err := assign(mustFind(t, os.DirFS(root)))
	if err != nil {
		t.Error(err)
	}
	for _, s := range suites {
		if len(members[s.name]) == 0 {
			t.Errorf("the suite %s has no test", s.name)
		}
	}
	if got := members["main-job"]; len(got) != len(mainJob) {
		t.Errorf("of %q, only these exist: %v", mainJob, got)
	}
}

func TestEachSuiteIsRunByItsTier(t *testing.T) {
	lists := map[tier]struct{ file, pattern string }{
		tierTest:   {"Makefile", `\(or \$\(SUITES\),(.*)\)`},
		tierCI:     {".ci/run", `SUITES='(.*)'`},
		tierVerify: {"tools/stages.sh", `(?m)^part (\S+)`},
		notATest:   {"test/README.md", `sudo tools/(fixtures)`},
	}
	for _, s := range suites {
		list := lists[s.tier]
		text := testkit.Read(t, filepath.Join(root, list.file))
		var names []string
		for _, found := range regexp.MustCompile(list.pattern).FindAllStringSubmatch(text, -1) {
			names = append(names, regexp.MustCompile(`[a-z]+(-[a-z]+)*`).FindAllString(found[1], -1)...)
		}
		if !slices.Contains(names, s.name) {
			t.Errorf("%s does not run the suite %s", list.file, s.name)
		}
	}
}

// A test that skips itself elsewhere would be in a suite that does not run it.
func TestTierIsChosenOnlyByAFirstStatement(t *testing.T) {
	first := regexp.MustCompile(`(?m)^func (Test|Fuzz).*\{\n\ttier\.\w+`)
	choice := regexp.MustCompile(`\btier\.(CI|Verify)\(|testing\.Short\(`)
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, _ fs.DirEntry, err error) error {
		isOwn := strings.HasPrefix(name, "test/suites/") || strings.HasPrefix(name, "test/tier/")
		if err != nil || isOwn || !strings.HasSuffix(name, ".go") {
			return err
		}
		source := testkit.Read(t, filepath.Join(root, name))
		mayChoose := strings.Contains(source, "tier.") || strings.Contains(source, "testing.Short")
		if mayChoose && choice.MatchString(first.ReplaceAllString(source, "")) {
			t.Errorf("%s: choose a tier only with tier.CI or tier.Verify as a test's first statement", name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestSuiteFollowsFromPackageTagsAndFirstStatement(t *testing.T) {
	for _, c := range []struct{ dir, head, body, want string }{
		{"vip", "", "", "quick"},
		{"vip", "//go:build integration", "t.Parallel()", "quick"},
		{"vip", "", "tier.CI(t)", "slow"},
		{"vip", "", "tier.Verify(t)", "long"},
		{"test/lab", "//go:build integration", "", "lab"},
		{"test/lab", "//go:build integration", "tier.Verify(t)", "long"},
		{"test/lab", "//go:build integration && upgrade", "", ""},
		{"vip", "//go:build kernels", "", ""},
	} {
		source := c.head + "\n\npackage p\n\nfunc TestNew(t *testing.T) {" + c.body + "}\n"
		members, err := assign(mustFind(t, fstest.MapFS{c.dir + "/new_test.go": {Data: []byte(source)}}))
		if c.want == "" && err == nil || c.want != "" && len(members[c.want]) != 1 {
			t.Errorf("%+v: got %v, %v", c, members, err)
		}
	}
}
