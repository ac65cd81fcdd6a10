package lanwatch

import (
	"errors"
	"slices"
	"sync"

	"github.com/vipd/vipd/internal/control"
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
