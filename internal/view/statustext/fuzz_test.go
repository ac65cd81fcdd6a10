package statustext

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/test/testkit"
)

// FuzzText prints a status as a daemon may answer. No text may reach the terminal as a command, and
// each line must fit.
func FuzzText(f *testing.F) {
	for _, s := range []control.Status{{}, holding(), lost(), wide(), operated(), witness()} {
		text, err := json.Marshal(s)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(text)
	}
	f.Add([]byte(`{"time":"0000-01-01T00:00:00Z","history":[{"time":"9999-12-31T23:59:59Z","term":18446744073709551615}]}`))
	f.Fuzz(func(t *testing.T, answer []byte) {
		var s control.Status
		if json.Unmarshal(answer, &s) != nil {
			return
		}
		text := Text(s, time.UTC, display.Style{})
		testkit.Printable(t, text)
		for line := range strings.SplitSeq(text, "\n") {
			if n := utf8.RuneCountInString(line); n > (display.Style{}).LineWidth() {
				t.Errorf("%d characters in %q", n, line)
			}
		}
	})
}
