package lanwatch

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/netstate"
)

// Sockets caches the sockets on which this host listens, for all groups. It is safe for concurrent use.
type Sockets struct {
	Read func() []netstate.Listener

	mu   sync.Mutex
	all  []netstate.Listener
	read time.Time
}

// All returns the sockets as they were at most two seconds ago. The caller must not modify the result.
func (s *Sockets) All() []netstate.Listener {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.read) >= 2*time.Second {
		s.all = s.Read()
		s.read = time.Now()
	}
	return s.all
}

// at returns the sockets that accept TCP connections at an address.
func (s *Sockets) at(address netip.AddrPort) []netstate.Listener {
	return slices.DeleteFunc(slices.Clone(s.All()), func(l netstate.Listener) bool {
		return l.UDP || l.At.Port() != address.Port() || !l.Accepts(address.Addr())
	})
}
