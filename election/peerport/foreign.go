package peerport

import (
	"errors"
	"sync"
	"time"

	"github.com/vipd/vipd/election/trust"
)

// This file remembers failed handshakes that show a member with an empty or foreign data directory. Such a host has no
// certificate of the cluster, so the failure is all that either side learns. A sighting is one such handshake.
//
// Sightings explain the state to operators, and keep a wiped host from bootstrapping a second cluster for the same
// VIPs. They are not authenticated, and so grant nothing.

// sightingTTL is how long a sighting stays valid. Members connect to each other
// constantly.
const sightingTTL = 10 * time.Minute

// foreignHosts records handshakes that suggest that a member has lost its data.
type foreignHosts struct {
	mu sync.Mutex
	// The last host that connected to this host as a member while it belonged to
	// no cluster.
	caller sighting
	called map[string]sighting // by address: servers that are not part of this cluster
}

// sighting is one failed handshake. The zero value is none.
type sighting struct {
	host string // the address of the other host
	why  error  // trust.ErrLostData or trust.ErrNotOfCluster; nil for a caller
	at   time.Time
}

func (s sighting) isValid() bool { return s.host != "" && time.Since(s.at) < sightingTTL }

// recordIncoming records a failed incoming handshake, if the client took this host for a member.
func (l *foreignHosts) recordIncoming(by string, err error) {
	if !errors.Is(err, trust.ErrTakenForMember) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.caller = sighting{host: by, at: time.Now()}
}

// recordOutgoing records the result of an outgoing handshake. Any other result, such as a success, ends the sighting.
func (l *foreignHosts) recordOutgoing(address string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.called, address)
	if errors.Is(err, trust.ErrLostData) || errors.Is(err, trust.ErrNotOfCluster) {
		if l.called == nil {
			l.called = make(map[string]sighting)
		}
		l.called[address] = sighting{address, err, time.Now()}
	}
}

// TakenForMemberBy returns the address of a host that, in the last 10 min,
// connected to this host as a member although it belonged to no cluster. It
// returns "" if none did.
func (p *Port) TakenForMemberBy() string {
	l := &p.sightings
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.caller.isValid() {
		return ""
	}
	return l.caller.host
}

// Foreign returns [trust.ErrLostData] or [trust.ErrNotOfCluster] if the host at
// a member's address is not part of this cluster. It returns nil if it is, or
// if this host has not dialled the address in the last 10 min.
func (p *Port) Foreign(address string) error {
	l := &p.sightings
	l.mu.Lock()
	defer l.mu.Unlock()
	if seen := l.called[address]; seen.isValid() {
		return seen.why
	}
	return nil
}
