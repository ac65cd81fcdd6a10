package fencer

import (
	"time"

	"github.com/vipd/vipd/election/pair"
)

// Turn returns the silence after which this host could fence the peer of its pair, if that hung now. It is 0 if the
// host would wait for no turn. It does not block.
func (f *Fencer) Turn() time.Duration {
	s := f.Pair()
	if s.Mode != pair.Fence {
		return 0
	}
	s.Silent = 0
	if c := f.PeerCase(s).Contest; c != nil && !c.First {
		return c.Turn()
	}
	return 0
}
