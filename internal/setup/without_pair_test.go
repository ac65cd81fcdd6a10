package setup

import (
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
)

func TestFlagsForAThirdHostNameNoPair(t *testing.T) {
	r := Request{VIPs: []string{"10.11.12.20"}, Pair: pair.Available, Detect: time.Second}
	if got := WithoutPair(r.Flags()); got != "--vip 10.11.12.20 --detect 1s" {
		t.Errorf("got %q", got)
	}
}
