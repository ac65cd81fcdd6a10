package readiness

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"time"

	"github.com/vipd/vipd/internal/config/drift"
	"github.com/vipd/vipd/internal/hostreport"
)

// A report does not contain the host's settings, which can be long and rarely change. It has only the ID of each
// group's listing. A host that sees an unknown ID fetches the listing once, from the peer that has sent or relayed the
// report. This file keeps the listings by their IDs.

const (
	// chunkSize is how many bytes of a listing fit into one call, after base64.
	chunkSize = 32 << 10
	// maxListing limits what a peer can make this host store. A file of the greatest size needs less.
	maxListing = 16 << 20
)

// storedListing is a listing of this host or of another.
type storedListing struct {
	drift.Listing
	encoded []byte
	used    time.Time // when a report last had its ID
}

// offer stores a listing of this host, so that peers can fetch it.
func (m *Monitor) offer(id string, l storedListing) {
	m.mu.Lock()
	defer m.mu.Unlock()
	l.used = time.Now()
	m.listings[id] = l
}

// ListingChunk answers a peer that fetches a listing.
func (m *Monitor) ListingChunk(r drift.Request) (drift.Chunk, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	encoded := m.listings[r.ID].encoded
	if r.Offset < 0 || r.Offset >= len(encoded) {
		return drift.Chunk{}, errors.New("this host does not have those settings")
	}
	end := min(len(encoded), r.Offset+chunkSize)
	return drift.Chunk{Data: encoded[r.Offset:end], More: end < len(encoded)}, nil
}

// unknownListings returns the IDs in a report that this host has no listing for. The caller holds m.mu.
func (m *Monitor) unknownListings(r hostreport.Report) (ids []string) {
	for _, part := range r.Groups {
		if _, known := m.listings[part.Listing]; !known && part.Listing != "" {
			ids = append(ids, part.Listing)
		}
	}
	return ids
}

// fetchListings fetches the unknown listings of a peer's message from that peer. The next exchange tries again for
// those that fail.
func (m *Monitor) fetchListings(ctx context.Context, peer string, in hostreport.Message) {
	m.fetchListingsOf(ctx, peer, in.Own)
	for _, heard := range in.Heard {
		m.fetchListingsOf(ctx, peer, heard.Report)
	}
}

func (m *Monitor) fetchListingsOf(ctx context.Context, peer string, r hostreport.Report) {
	m.mu.Lock()
	ids := m.unknownListings(r)
	m.mu.Unlock()
	for _, id := range ids {
		if l, err := m.fetchListing(ctx, peer, id); err == nil {
			m.offer(id, l)
		}
	}
}

func (m *Monitor) fetchListing(ctx context.Context, peer, id string) (storedListing, error) {
	var l storedListing
	for len(l.encoded) < maxListing {
		chunk, err := m.cfg.FetchListing(ctx, peer, drift.Request{ID: id, Offset: len(l.encoded)})
		if err != nil {
			return l, err
		}
		l.encoded = append(l.encoded, chunk.Data...)
		if !chunk.More || len(chunk.Data) == 0 {
			break
		}
	}
	if drift.ID(l.encoded) != id {
		return l, errors.New("the listing does not match its ID")
	}
	err := json.Unmarshal(l.encoded, &l.Listing)
	return l, err
}

// forgetListings drops the listings that no report has named for a while. The caller holds m.mu.
func (m *Monitor) forgetListings(after time.Duration) {
	for _, reports := range []map[string]received{m.direct, m.relayed} {
		for _, r := range reports {
			for _, part := range r.Groups {
				if l, known := m.listings[part.Listing]; known {
					l.used = time.Now()
					m.listings[part.Listing] = l
				}
			}
		}
	}
	maps.DeleteFunc(m.listings, func(_ string, l storedListing) bool { return time.Since(l.used) > after })
}
