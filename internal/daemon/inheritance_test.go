package daemon

import (
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/config/configtest"
)

// inherit loads a record in a process whose clock shows one minute.
func inherit(text []byte) *inheritance {
	in := new(inheritance)
	in.load(text, lease.Instant(time.Minute), zap.NewNop())
	return in
}

// recordFor returns the record of a process that had these settings a second ago.
func recordFor(t *testing.T, c *config.Config) []byte {
	t.Helper()
	groups := map[string]*groupRecord{"": {Layout: config.RestartLayout(c)}}
	text, err := record{Made: lease.Instant(59 * time.Second), Detect: time.Second, Groups: groups}.encode()
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestRecordOfAGroupIsUsedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := configtest.Serving("", "192.0.2.1/24")
		in := inherit(recordFor(t, c))
		if left := time.Until(in.until); left != election.RestartTimeout+time.Second || in.settled == nil {
			t.Errorf("the service waits for %s, and the gate for %v", left, in.settled)
		}
		if r := in.take("", c); r == nil || !r.Agent.Backoff.Until.IsZero() {
			t.Errorf("the first session gets %+v", r)
		}
		if in.take("", c) != nil {
			t.Error("a second session gets the record")
		}
	})
}

func TestRecordIsNotUsedUnlessItFits(t *testing.T) {
	c := configtest.Serving("", "192.0.2.1/24")
	text := recordFor(t, c)
	for name, text := range map[string][]byte{
		"none":           nil,
		"another layout": recordFor(t, configtest.Serving("", "192.0.2.1/24", "a.service")),
		"another group":  []byte(`{"groups": {"web": {}}}`),
		"a bad field":    append(text[:len(text)-1], `, "detect": "long"}`...),
	} {
		if inherit(text).take("", c) != nil {
			t.Errorf("%s: the record is used", name)
		}
	}
}
