package lanwatch

import (
	"fmt"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/hint"
)

// ownerMemory far exceeds a failover, also one that waits for a fence or a witness in an object store.
const ownerMemory = 2 * time.Minute

// Sighting keeps an automatic bootstrap from mistaking the failover of the VIPs' owner for its end. The zero value has
// seen no owner.
type Sighting struct {
	mu   sync.Mutex
	last time.Time // when an owner last answered
}

// Note takes the result of a check for other owners, see [InUseError]. It returns why no cluster may be founded now.
func (s *Sighting) Note(inUse error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if inUse != nil {
		s.last = time.Now()
		return inUse
	}
	if !s.last.IsZero() && time.Since(s.last) < ownerMemory {
		text := fmt.Sprintf("another host had the VIP and may be in a failover, so the bootstrap waits for %.0f minutes of silence", ownerMemory.Minutes())
		return hint.New(text, "if that host has given the VIP up for good, restart vipd here")
	}
	return nil
}
