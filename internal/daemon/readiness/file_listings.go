package readiness

import (
	"context"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/config/drift"
)

// `vipd reload --all` compares files that no host runs yet. Their listings travel like those of the running
// configurations: a host names them by their IDs, and the host that compares fetches those that it does not know.

// Offer stores the listing of each group of a file for a while, so that other hosts can fetch it. It returns the IDs
// by group.
func (v *Verifier) Offer(file *config.Config) map[string]string {
	members := peersOf(v.Cluster.Outline().Hosts())
	ids := make(map[string]string)
	for _, part := range file.All() {
		listing := newListing(part, members, v.IsVIP)
		ids[part.Group] = drift.ID(listing.encoded)
		v.offer(ids[part.Group], listing)
	}
	return ids
}

// Offered returns a listing that the member with the ID peer has offered.
func (v *Verifier) Offered(ctx context.Context, peer, id string) (drift.Listing, error) {
	v.mu.Lock()
	listing, known := v.listings[id]
	v.mu.Unlock()
	if known {
		return listing.Listing, nil
	}
	listing, err := v.fetchListing(ctx, peer, id)
	if err != nil {
		return drift.Listing{}, err
	}
	v.offer(id, listing) // the other hosts usually name the same one
	return listing.Listing, nil
}
