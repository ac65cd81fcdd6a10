package display

import "testing"

func TestEscapeJSONLeavesNothingThatATerminalObeys(t *testing.T) {
	got := EscapeJSON("{\"output\": \"\u009b31m \u202e 主机\"}\n")
	if want := `{"output": "\u009b31m \u202e 主机"}` + "\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
