//go:build upgrade

package lab

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/vipd/vipd/test/compat"
)

// edition is a program vipd of one version.
type edition struct {
	version, path string
	fullRoot      bool // it needs all capabilities: the first two releases cannot load the gate without them on newer kernels
}

// buildPrevious builds the release from which a rolling upgrade must work, or the commit FROM in the environment.
func buildPrevious(t *testing.T) edition {
	t.Helper()
	releases := compat.Releases()
	return buildCommit(t, cmp.Or(os.Getenv("FROM"), releases[len(releases)-1]))
}

// history runs git on the checkout that the test is part of.
func history(t *testing.T, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	git := exec.CommandContext(t.Context(), "git", append([]string{"-C", "../.."}, args...)...)
	git.Stderr = &stderr
	out, err := git.Output()
	if err != nil {
		t.Fatalf("git %s: %v\n%s\nhint: this test needs a checkout with its history: in a shallow clone, run `git fetch --unshallow`; without git, "+
			"run this test in a clone. If git speaks of dubious ownership, do what it says", strings.Join(args, " "), err, &stderr)
	}
	return strings.TrimSpace(string(out))
}

// building lets parallel tests share a build.
var building sync.Mutex

// buildCommit builds a commit from the history of the checkout, and keeps the program in the user's cache.
func buildCommit(t *testing.T, name string) edition {
	t.Helper()
	commit := history(t, "rev-parse", "--verify", name+"^{commit}")
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = t.TempDir()
	}
	dir := filepath.Join(cache, "vipd-releases", commit+"-"+runtime.Version()+"-"+runtime.GOARCH)
	e := edition{version: commit[:7], path: filepath.Join(dir, "vipd")}
	e.fullRoot = e.version == compat.FirstRelease || e.version == compat.SecondRelease
	building.Lock()
	defer building.Unlock()
	if _, err := os.Stat(e.path); err == nil {
		return e
	}
	source := t.TempDir()
	archive := filepath.Join(source, "vipd.tar")
	history(t, "archive", "--output", archive, commit)
	if err := run("tar", "-C", source, "-xf", archive); err != nil {
		t.Fatal(err)
	}
	unfinished := filepath.Join(dir, "vipd."+strconv.Itoa(os.Getpid())) // another run may build at the same time
	build(t, source, e.version, unfinished)
	if err := os.Rename(unfinished, e.path); err != nil {
		t.Fatal(err)
	}
	return e
}

// buildCurrent builds the source that the test is part of, once for all tests.
func buildCurrent(t *testing.T) edition {
	t.Helper()
	e := edition{version: "current", path: filepath.Join(builds, "vipd-current")}
	building.Lock()
	defer building.Unlock()
	if _, err := os.Stat(e.path); err != nil {
		build(t, "../..", e.version, e.path)
	}
	return e
}

// build uses the flags of the other tests, so that it finds the dependencies in the build cache.
func build(t *testing.T, source, version, to string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-ldflags", "-s -w -X main.version="+version, "-o", to, "./cmd/vipd")
	cmd.Dir = source
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build vipd, version %s: %v\n%s", version, err, out)
	}
}

// program is where the host has its vipd.
func program(h *Host) string { return filepath.Join(h.Dir, "vipd-program") }

// put replaces the host's vipd as a package manager does, also while it runs: what runs keeps the old file.
func (e edition) put(t *testing.T, h *Host) {
	t.Helper()
	e.putAt(t, program(h))
}

func (e edition) putAt(t *testing.T, path string) {
	t.Helper()
	fresh := path + ".new"
	// Not from this process: a program that a parallel test starts would inherit the open file, and the
	// kernel executes no file that is open for writing.
	if err := run("install", "-m", "0755", e.path, fresh); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(fresh, path); err != nil {
		t.Fatal(err)
	}
}
