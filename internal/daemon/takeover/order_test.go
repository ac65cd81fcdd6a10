package takeover

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/election/pair"
)

func TestDecideOrderAtItsLimits(t *testing.T) {
	const blocked = "stay, blocked"
	peerSaidItHolds := func(f *facts) { f.Theirs.Holds = []string{"a"} }
	for name, c := range map[string]struct {
		change change
		want   string
	}{
		"a start at the limit of the silence": {all(start, func(f *facts) { f.Silent = limit }), "take"},
		"a confirmation without any VIP":      {all(confirm, func(f *facts) { f.groups = nil }), "take"},
		"a peer that held until it died":      {all(confirm, peerSaidItHolds), "take"},
		"a peer that still says so":           {all(confirm, peerSaidItHolds, oneWay), blocked},
	} {
		f := crashed(pair.Available)
		c.change(&f)
		if got := decide(f).brief(); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestDecideOrderNamesAConfirmationOnlyIfThereWasOne(t *testing.T) {
	for _, o := range []order{confirmed, started} {
		f := crashed(pair.Available)
		f.order = o
		if reason := decide(f).reason; strings.Contains(reason, "confirmed") != (o == confirmed) {
			t.Errorf("order %d: the reason is %q", o, reason)
		}
	}
}
