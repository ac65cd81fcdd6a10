package journal

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/vipd/vipd/test/testkit"
)

func TestLinesForAPersonHaveTimeAndLevel(t *testing.T) {
	var out bytes.Buffer
	log, lines := Open(&out, Config{Level: zap.InfoLevel, Stream: "8:1"})
	log.Warn("lease lost", zap.Uint64("term", 7), zap.String("why", "two\nlines"))
	lines.Close()
	want := regexp.MustCompile(`^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}\S+ WARN lease lost {"term": 7, "why": "two\\nlines"}\n$`)
	if !want.MatchString(out.String()) {
		t.Errorf("got %q, want %s", out.String(), want)
	}
}

func TestLinesInJSONAreObjects(t *testing.T) {
	var out bytes.Buffer
	objects := new(atomic.Bool)
	objects.Store(true)
	log, lines := Open(&out, Config{Level: zap.InfoLevel, JSON: objects})
	log.With(zap.String("why", "two\nlines")).Warn("lease lost", zap.Uint64("term", 7), zap.Duration("for", time.Second))
	lines.Close()
	var got map[string]any
	if err := json.Unmarshal(out.Bytes(), &got); err != nil {
		t.Fatalf("%s: %v", out.String(), err)
	}
	if _, err := time.Parse(time.RFC3339, got["time"].(string)); err != nil { //nolint:forcetypeassert // a panic fails the test too
		t.Error(err)
	}
	delete(got, "time")
	want := map[string]any{"level": "warn", "message": "lease lost", "why": "two\nlines", "term": 7.0, "for": "1s"}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}

func TestTheLevelCanChange(t *testing.T) {
	var out bytes.Buffer
	level := zap.NewAtomicLevelAt(zap.ErrorLevel)
	log, lines := Open(&out, Config{Level: level})
	log = log.With(zap.Int("n", 1)) // loggers made before the change follow too
	log.Warn("not shown")
	level.SetLevel(zap.DebugLevel)
	log.Debug("shown")
	lines.Close()
	if got := out.String(); strings.Count(got, "\n") != 1 || !strings.HasSuffix(got, " DEBUG shown {\"n\": 1}\n") {
		t.Errorf("got %q", got)
	}
}

func TestLinesForTheJournalHaveThePriorityAndNoTime(t *testing.T) {
	out, err := os.CreateTemp(t.TempDir(), "journal")
	if err != nil {
		t.Fatal(err)
	}
	log, lines := Open(out, Config{Level: zap.InfoLevel, Stream: testkit.JournalStream(t, out)})
	log.Debug("not shown")
	for level := zapcore.InfoLevel; level <= zapcore.DPanicLevel; level++ {
		log.Log(level, "it", zap.Uint64("term", 7))
	}
	lines.Close()
	got, err := os.ReadFile(out.Name())
	if err != nil {
		t.Fatal(err)
	}
	want := `<6>INFO it {"term": 7}
<4>WARN it {"term": 7}
<3>ERROR it {"term": 7}
<2>DPANIC it {"term": 7}
`
	if d := cmp.Diff(want, string(got)); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}

func TestAJournalStreamThatWasInheritedDoesNotCount(t *testing.T) {
	out, err := os.CreateTemp(t.TempDir(), "terminal")
	if err != nil {
		t.Fatal(err)
	}
	for _, stream := range []string{"", "8:1", "nonsense", testkit.JournalStream(t, out) + "0"} {
		if Reads(out, stream) {
			t.Errorf("JOURNAL_STREAM=%q was taken for ours", stream)
		}
	}
}

// A full pipe without a reader must not stop the goroutines that log: here, the election.
func TestAHungReaderNeverBlocksTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reader, writer := io.Pipe()
		log, lines := Open(writer, Config{Level: zap.InfoLevel})
		const logged = 3 * queueLength
		for i := range logged {
			log.Info("line", zap.Int("number", i))
		}
		if lost := lines.Dropped(); lost == 0 || lost >= logged-queueLength+1 {
			t.Errorf("%d of %d lines were lost, want those that did not fit into %d", lost, logged, queueLength)
		}

		read := make(chan string)
		go func() {
			text, _ := io.ReadAll(reader)
			read <- string(text)
		}()
		lines.Close() // waits for the remaining lines
		_ = writer.Close()
		text := <-read

		if got := uint64(strings.Count(text, " INFO line ")) + lines.Dropped(); got != logged {
			t.Errorf("%d lines were read or counted, want %d", got, logged)
		}
		told := fmt.Sprintf(`WARN log lines were lost: they were not read fast enough {"lines": %d}`, lines.Dropped())
		if strings.Count(text, told) != 1 {
			t.Errorf("the reader was not told once that %d are missing", lines.Dropped())
		}
	})
}

func TestTheEndWaitsOnlyAMomentForAHungReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reader, writer := io.Pipe()
		log, lines := Open(writer, Config{Level: zap.InfoLevel})
		log.Info("nobody reads this")
		lines.Close()
		log.Info("after the end")
		if err := log.Sync(); err != nil {
			t.Error(err)
		}
		_ = reader.Close() // lets the goroutine end
	})
}

func TestAHugeLineIsCut(t *testing.T) {
	var out bytes.Buffer
	lines := newSink(&out, "", newForm(nil, false))
	_, _ = lines.Write(bytes.Repeat([]byte("x"), 10*maxLineBytes))
	lines.Close()
	if want := strings.Repeat("x", maxLineBytes) + "…\n"; out.String() != want {
		t.Errorf("%d bytes came through, want %d", out.Len(), len(want))
	}
}

func TestALineThatRepeatsIsCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		log, lines := Open(&out, Config{Level: zap.InfoLevel})
		for i := range 2 * 60 {
			log.Warn("switchover aborted", zap.String("reason", "its check fails"))
			log.Info("state changed", zap.Int("term", i))
			time.Sleep(time.Second)
		}
		lines.Close()
		if got := strings.Count(out.String(), "WARN switchover aborted"); got != 2*sameLines+2 { // the last are in the lines that count
			t.Errorf("it stands there %d times:\n%s", got, out.String())
		}
		if got := strings.Count(out.String(), `{"times": 55, "line": "WARN switchover aborted {\"reason\": \"its check fails\"}"}`); got != 2 {
			t.Errorf("it was counted %d times, want twice", got)
		}
		if got := strings.Count(out.String(), "state changed"); got != 120 {
			t.Errorf("of others %d of 120 are there", got)
		}
	})
}
