package main

import (
	"bytes"
	"strings"
	"testing"
	"time"
)

func TestThePageNeedsNoOtherFile(t *testing.T) {
	for _, word := range []string{"http://", "https://", "src=", "@import", "url("} {
		if strings.Contains(pageText, word) {
			t.Errorf("the page contains %q", word)
		}
	}
}

// Text from a log is shown as text.
func TestThePageEscapesWhatTheLogSays(t *testing.T) {
	rec := record{
		Hosts: []string{"vm1"}, Length: time.Second,
		Events: []event{{Host: "vm1", Kind: "holder", Text: `"><script>alert(1)</script>`}},
	}
	written, err := render(rec)
	if err != nil {
		t.Fatal(err)
	}
	if bytes.Contains(written, []byte("<script>alert")) {
		t.Error("a log line became a script")
	}
}
