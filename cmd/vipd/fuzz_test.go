package main

import (
	"encoding/json"
	"testing"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/setup"
	"github.com/vipd/vipd/test/testkit"
)

// FuzzTexts prints answers of a daemon, which contain texts from other hosts. No text may reach the
// terminal as a command. The status has a separate target.
func FuzzTexts(f *testing.F) {
	for _, text := range []string{
		`{"before":"vm1","after":"\u009b2J","members":[{"name":"\u001b[2J","why":"\n"}]}`,
		`{"error":"\u001b]0;x\u0007","hint":"\r","code":3}`, `{"cluster":"\u001b[2J","members":["\n"],"leader":"\u009b2J"}`,
		`{"from":"\u001b[2J","to":"\r"}`, `null`,
		`{"time":"0000-01-01T00:00:00Z","history":[{"time":"9999-12-31T23:59:59Z","term":18446744073709551615}]}`,
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, answer []byte) {
		var forecast control.Forecast
		if json.Unmarshal(answer, &forecast) == nil {
			testkit.Printable(t, forecastText(forecast))
		}
		var joined control.Joined
		if json.Unmarshal(answer, &joined) == nil {
			testkit.Printable(t, joinedText(joined, setup.Request{}))
		}
		var moved control.Moved
		if json.Unmarshal(answer, &moved) == nil {
			testkit.Printable(t, movedText(moved))
		}
		var e control.Error
		if json.Unmarshal(answer, &e) == nil {
			text, code := errorText(&e)
			testkit.Printable(t, text)
			if code < control.CodeFailed || code > control.CodeNoLeader {
				t.Errorf("exit code %d", code)
			}
		}
	})
}
