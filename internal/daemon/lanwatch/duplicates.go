package lanwatch

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/vip"
)

// Duplicates looks for other machines with addresses that no gate covers yet.
type Duplicates struct {
	Owners func(vip.Config) ([]vip.Owner, error)
}

// Find probes the network for other machines that answer for the VIPs, for
// all lists concurrently unless they have a rate to keep.
func (d Duplicates) Find(lists []vip.Config) ([]vip.Owner, error) {
	found := make([][]vip.Owner, len(lists))
	problems := make([]error, len(lists))
	var wg sync.WaitGroup
	for i, list := range lists {
		switch {
		case len(list.Addresses) == 0:
		case list.AnnounceRate > 0:
			found[i], problems[i] = d.Owners(list)
		default:
			wg.Go(func() { found[i], problems[i] = d.Owners(list) })
		}
	}
	wg.Wait()
	return slices.Concat(found...), errors.Join(problems...)
}

// RivalError returns an error that names the hosts that create a cluster for the same VIP; nil if there are none.
func RivalError(rivals []vip.Owner) error {
	if len(rivals) == 0 {
		return nil
	}
	return &control.Error{
		Message: "another host is creating a cluster for the VIP, so two would answer: " + OwnersText(rivals),
		Advice:  "run `vipd init` on one host only; run the join command that it has printed there on this host",
		Code:    control.CodeFailed,
	}
}

// InUseError returns an error that names the owners; nil if there are none.
func InUseError(owners []vip.Owner) error {
	if len(owners) == 0 {
		return nil
	}
	return &control.Error{
		Message: "another host already has the VIP, so two would answer: " + OwnersText(owners),
		Advice: "`ip neigh` may tell which host that is; if it is in a cluster, join that: `vipd token create` there prints the command;" +
			" otherwise remove the VIP there; use `vipd init --force` only if you know that the reply is not from a host",
		Code: control.CodeFailed,
	}
}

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
