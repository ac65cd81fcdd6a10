package statustext

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/vipd/vipd/cmd/vipd/terminal"
	"github.com/vipd/vipd/control/explain"
	"github.com/vipd/vipd/internal/test/testkit"
)

func TestAnIncidentIsToldOnATerminal(t *testing.T) {
	var i explain.Incident
	if err := json.Unmarshal([]byte(testkit.Read(t, "../../../control/explain/testdata/crash.json")), &i); err != nil {
		t.Fatal(err)
	}
	testkit.Golden(t, "testdata/explain.txt", Incident(i, time.UTC, terminal.Style{})+"\n")
}
