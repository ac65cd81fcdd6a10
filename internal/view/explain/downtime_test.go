package explain

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/test/testkit"
)

func TestStoryCallsOnlyAFailedHolderFailed(t *testing.T) {
	stop := &control.Downtime{Lasted: control.Millis(372 * time.Second), Planned: control.Millis(372 * time.Second), Reason: diag.HaltReason}
	for _, test := range []struct {
		code     string
		downtime *control.Downtime
		failed   bool
	}{
		{diag.ReasonHolderUnreachable, nil, true},
		{diag.ReasonHolderUnreachable, stop, false},
		{diag.ReasonQuorumRegained, nil, false},
		{diag.ReasonRecovery, nil, false},
		{diag.ReasonUnknown, nil, false},
	} {
		var i Incident
		if err := json.Unmarshal([]byte(testkit.Read(t, "testdata/killed.json")), &i); err != nil {
			t.Fatal(err)
		}
		i.Change.ReasonCode, i.Downtime = test.code, test.downtime
		got := plain(i.Story(time.UTC))
		for _, blame := range []string{"vm1 failed", "had died", "detects that the leader is unreachable", "Detecting the failure"} {
			if strings.Contains(got, blame) != test.failed {
				t.Errorf("%s, %q:\n%s", test.code, blame, got)
			}
		}
		if i.Downtime != nil && !strings.Contains(got, "The downtime was 6 min 12 s (planned)") {
			t.Error(got)
		}
	}
}

func TestTimelineListsOnlyCommandsThatChangeSomething(t *testing.T) {
	for details, want := range map[string]string{
		`{"order": "/v1/service/stop", "arguments": {}}`:             "an operator ran vipd service stop",
		`{"order": "/v1/transfer", "arguments": {"dry_run": false}}`: "an operator ran vipd transfer",
		`{"order": "/v1/transfer", "arguments": {"dry_run": true}}`:  "",
		`{"order": "/v1/reload-member", "arguments": {"node": "a"}}`: "an operator ran vipd reload --all, reloading a",
		`{"order": "/v1/reload-plan", "arguments": {}}`:              "",
		`{"order": "/v1/test-ports", "arguments": {"targets": []}}`:  "",
	} {
		e := memberEvent{Type: string(events.OperatorCommand), Details: []byte(details)}
		if got := e.sentence(); got != want {
			t.Errorf("%s: %q", details, got)
		}
	}
}
