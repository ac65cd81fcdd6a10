package doctor

import (
	"context"
	"io/fs"
	"os"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/vipd/vipd/test/testkit"
)

// tree is made-up files, beside what the kernel says of the network of this thread.
type tree fstest.MapFS

func (f tree) Open(name string) (fs.File, error) {
	file, err := fstest.MapFS(f).Open(name)
	if err != nil && (strings.HasPrefix(name, "proc/sys/") || strings.HasPrefix(name, "proc/thread-self/")) {
		return os.Open("/" + name)
	}
	return file, err
}

// put adds a made-up file, and returns what changes it.
func put(h *Host, name, text, repaired string) (repair func()) {
	files := h.files.(tree)
	files[name] = &fstest.MapFile{Data: []byte(text)}
	return func() { files[name] = &fstest.MapFile{Data: []byte(repaired)} }
}

// TestTheManualNamesEachCheck compares the table in docs/troubleshooting.md with the checks.
func TestTheManualNamesEachCheck(t *testing.T) {
	manual := testkit.Read(t, "../../docs/troubleshooting.md")
	for _, c := range checks() {
		if !strings.Contains(manual, "\n| "+c.name+" | ") {
			t.Errorf("docs/troubleshooting.md does not say what the check %q looks at", c.name)
		}
	}
}

// A disk that hangs holds up whoever touches it, also when the context has ended.
func TestACheckThatHangsIsLeftBehindAndReported(t *testing.T) {
	disk := make(chan struct{})
	defer close(disk)
	hangs := check{"disk", func(context.Context, *Host) ([]Finding, error) { <-disk; return nil, nil }}
	found, err := hangs.runWithTimeout(t.Context(), time.Millisecond, nil)
	if err != nil || len(found) != 1 || found[0].Remedy == "" {
		t.Errorf("found %+v, %v", found, err)
	}
}
