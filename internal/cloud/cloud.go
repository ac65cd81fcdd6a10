// Package cloud keeps a provider's address or route pointing at the holder of a group.
//
// A provider applies a request whenever it arrives, so a deposed holder's late call can take the address back. No
// order of calls prevents that. The [Reconciler] therefore keeps reading, and repairs what it finds. Only the lease
// holder writes, and nobody releases: a late release would be one more way to lose the address.
package cloud

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/program"
)

// Settings is the key cloud of a group. It has either a script or AWS.
type Settings struct {
	Script   health.Script
	AWS      *AWS
	Interval time.Duration // between two reads while nothing happens
	Timeout  time.Duration // for a run of the script, and for the confirmation of a claim
}

// AWS says what to move on EC2. Without route tables and an Elastic IP, the VIPs are secondary private IPs.
type AWS struct {
	RouteTables []string
	ElasticIP   string // the allocation ID

	// If one of these is empty, the SDK's environment or the metadata service supplies it.
	Region, Endpoint, NetworkInterface string
}

// SecondaryIPs reports whether the VIPs move as secondary private IPs.
func (a AWS) SecondaryIPs() bool { return len(a.RouteTables) == 0 && a.ElasticIP == "" }

// String says what moves.
func (a AWS) String() string {
	var parts []string
	if len(a.RouteTables) > 0 {
		parts = append(parts, "routes in "+strings.Join(a.RouteTables, ", "))
	}
	if a.ElasticIP != "" {
		parts = append(parts, "Elastic IP "+a.ElasticIP)
	}
	if a.SecondaryIPs() {
		return "secondary private IPs"
	}
	return strings.Join(parts, "; ")
}

// Target is all that a driver needs to know.
type Target struct {
	Settings
	Addresses []netip.Addr    // the VIPs; may be empty
	Interface string          // of the first VIP
	Env       func() []string // for the script
}

// identity differs between two targets if a confirmation of one says nothing about the other.
func (t Target) identity() string {
	var aws AWS
	if t.AWS != nil {
		aws = *t.AWS
	}
	return fmt.Sprintf("%q %#v %v %q", t.Script.Command, aws, t.Addresses, t.Interface)
}

// Driver talks to a provider. It never retries, and its errors contain no secrets. Calls do not overlap, and return
// promptly once ctx is done.
type Driver interface {
	// Read returns the writes that would point everything at this host; none if it does already.
	Read(ctx context.Context) ([]Write, error)
	// Verify tests, without changing anything, whether this host could claim.
	Verify(ctx context.Context) error
}

// BlindDriver is a [Driver] that can claim although the provider refuses or throttles its reads.
type BlindDriver interface {
	// Claims returns the writes that are harmless if the provider points at this host already.
	Claims() []Write
}

// Write is one request that changes something at the provider.
type Write func(ctx context.Context) error

// The errors of a driver wrap one of these if the provider has answered. Any other error means that it is unreachable.
var (
	ErrRefused   = errors.New("refused")   // repeating the request will not help
	ErrThrottled = errors.New("throttled") // a rate limit applies
)

// Opener returns the driver for a target. It contacts nobody.
type Opener func(Target) Driver

// Drivers returns an Opener for scripts, which leaves the targets in AWS to aws.
func Drivers(aws Opener) Opener {
	runs := new(program.Runner)
	return func(t Target) Driver {
		if t.AWS != nil {
			return aws(t)
		}
		return scriptDriver{t, runs}
	}
}
