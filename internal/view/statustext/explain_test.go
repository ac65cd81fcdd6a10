package statustext

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/view/explain"
	"github.com/vipd/vipd/test/testkit"
)

func TestAnIncidentIsToldOnATerminal(t *testing.T) {
	var i explain.Incident
	if err := json.Unmarshal([]byte(testkit.Read(t, "../explain/testdata/crash.json")), &i); err != nil {
		t.Fatal(err)
	}
	testkit.Golden(t, "testdata/explain.txt", Incident(i, time.UTC, display.Style{})+"\n")
}
