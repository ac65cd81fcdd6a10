package simulate

import (
	"os"
	"strings"
	"testing"
	"time"
)

func TestTimelineSavesTheEventsThatItDoesNotPrint(t *testing.T) {
	t.Setenv("VIPD_TEST_RESULTS", t.TempDir())
	l := &timeline{began: time.Now()}
	for i := range shownEvents + 1 {
		l.add("vm1", "event %d.", i)
	}
	if shown := l.String(); strings.Contains(shown, "event 0.") || !strings.Contains(shown, "event 1.") {
		t.Errorf("it prints:\n%s", shown)
	}
	saved, err := os.ReadFile(strings.TrimSpace(strings.TrimPrefix(l.save(7), "the whole timeline is in ")))
	if n := strings.Count(string(saved), "\n"); err != nil || n != shownEvents+1 || !strings.Contains(string(saved), "event 0.") {
		t.Errorf("it has saved %d events: %v", n, err)
	}
}
