package lan

import (
	"errors"
	"net"
	"slices"
	"testing"
)

func TestIsInterceptedOnlyIfEachRequestToNobodyIsAnswered(t *testing.T) {
	errSend := errors.New("no buffer space")
	for network, c := range map[string]struct {
		replies  int // to the first requests
		err      error
		want     bool
		requests int
	}{
		"a plain switch":                       {0, nil, false, 1},
		"a late reply to an earlier request":   {1, nil, false, 2},
		"the replies to two other probes":      {2, nil, false, 3},
		"a switch that suppresses ARP":         {100, nil, true, 3},
		"an interface on which nothing leaves": {0, errSend, false, 1},
	} {
		requests := 0
		got, err := IsIntercepted(func(to net.HardwareAddr) (bool, error) {
			requests++
			return slices.Equal(to, Nobody()) && requests <= c.replies, c.err
		})
		if got != c.want || !errors.Is(err, c.err) || requests != c.requests {
			t.Errorf("%s: %t and %v after %d requests", network, got, err, requests)
		}
	}
}
