package journal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"

	"github.com/vipd/vipd/test/testkit"
)

// fakeJournald is a socket that takes entries as journald does, and the stderr of a daemon below
// systemd.
type fakeJournald struct {
	socket string
	conn   *net.UnixConn
	stderr *os.File
}

func newFakeJournald(t *testing.T) *fakeJournald {
	t.Helper()
	stderr, err := os.CreateTemp(t.TempDir(), "stderr")
	if err != nil {
		t.Fatal(err)
	}
	j := &fakeJournald{socket: filepath.Join(t.TempDir(), "socket"), stderr: stderr}
	t.Cleanup(func() { _ = stderr.Close(); j.stop() })
	return j
}

func (j *fakeJournald) start(t *testing.T) {
	t.Helper()
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: j.socket, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	j.conn = conn
}

func (j *fakeJournald) stop() {
	if j.conn != nil {
		_ = j.conn.Close()
		_ = os.Remove(j.socket)
	}
}

func (j *fakeJournald) open(t *testing.T) (*zap.Logger, *Sink) {
	t.Helper()
	return Open(j.stderr, Config{Level: zap.InfoLevel, Stream: testkit.JournalStream(t, j.stderr), Socket: j.socket})
}

// next reads an entry by the rules of https://systemd.io/JOURNAL_NATIVE_PROTOCOL.
func (j *fakeJournald) next(t *testing.T) map[string]string {
	t.Helper()
	buffer := make([]byte, 1<<20)
	if err := j.conn.SetReadDeadline(time.Now().Add(10 * time.Second)); err != nil {
		t.Fatal(err)
	}
	n, err := j.conn.Read(buffer)
	if err != nil {
		t.Fatal(err)
	}
	entry := make(map[string]string)
	for rest := buffer[:n]; len(rest) > 0; {
		line, after, _ := bytes.Cut(rest, []byte("\n"))
		name, value, oneLine := strings.Cut(string(line), "=")
		if !oneLine {
			length := binary.LittleEndian.Uint64(after)
			value, after = string(after[8:8+length]), after[8+length+1:]
		}
		entry[name], rest = value, after
	}
	return entry
}

func (j *fakeJournald) onStderr(t *testing.T) string {
	t.Helper()
	return testkit.Read(t, j.stderr.Name())
}

func TestTheJournalGetsFieldsToSearchFor(t *testing.T) {
	j := newFakeJournald(t)
	j.start(t)
	log, lines := j.open(t)
	log.With(zap.String("state", "MASTER")).Warn("lease lost",
		zap.Uint64("term", 7), zap.Duration("for", time.Second), zap.Bool("ours", true),
		zap.Strings("waiting for", []string{"vm2", "vm3"}), zap.Error(errors.New("two\nlines")))
	log.Info("something else")
	want := map[string]string{
		"MESSAGE":           `WARN lease lost {"state": "MASTER", "term": 7, "for": "1s", "ours": true, "waiting for": ["vm2", "vm3"], "error": "two\nlines"}`,
		"MESSAGE_ID":        "c0823c50b17f4065b534a3b87a1abf9a",
		"PRIORITY":          "4",
		"SYSLOG_IDENTIFIER": "vipd",
		"VIPD_STATE":        "MASTER", "VIPD_TERM": "7", "VIPD_FOR": "1s", "VIPD_OURS": "true", "VIPD_WAITING_FOR": `["vm2","vm3"]`, "VIPD_ERROR": "two\nlines",
	}
	if d := cmp.Diff(want, j.next(t)); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
	want = map[string]string{"MESSAGE": "INFO something else", "PRIORITY": "6", "SYSLOG_IDENTIFIER": "vipd"}
	if d := cmp.Diff(want, j.next(t)); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
	lines.Close()
	if text := j.onStderr(t); text != "" {
		t.Errorf("stderr has the entries too: %s", text)
	}
}

func TestWithoutJournaldTheTextGoesToStderr(t *testing.T) {
	j := newFakeJournald(t)
	log, lines := j.open(t)
	log.Warn("before journald", zap.Int("term", 7))
	testkit.Eventually(t, "the line on stderr", func() bool { return j.onStderr(t) != "" })
	j.start(t)
	log.Info("with journald")
	if got := j.next(t)["MESSAGE"]; got != "INFO with journald" {
		t.Errorf("journald got %q", got)
	}
	j.stop()
	log.Info("after journald")
	lines.Close()
	if d := cmp.Diff("<4>WARN before journald {\"term\": 7}\n<6>INFO after journald\n", j.onStderr(t)); d != "" {
		t.Errorf("stderr (-want +got):\n%s", d)
	}
}

// A journald that hangs must not stop the goroutines that log. When it reads again, it gets all that
// fitted into the queue.
func TestAHungJournaldNeverBlocksTheLog(t *testing.T) {
	j := newFakeJournald(t)
	j.start(t)
	log, lines := j.open(t)
	const logged = 3 * queueLength
	for i := range logged {
		log.Info("line", zap.Int("number", i))
	}
	lost := lines.Dropped()
	if lost == 0 || lost > logged-queueLength {
		t.Fatalf("%d of %d lines were lost, want those that did not fit into %d", lost, logged, queueLength)
	}
	for read := uint64(0); read < logged-lost; {
		if _, ours := j.next(t)["VIPD_NUMBER"]; ours { // others tell of the lost lines
			read++
		}
	}
	lines.Close()
}
