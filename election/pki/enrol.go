package pki

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/election/timing"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/hint"
)

// The methods of the registrar in this file run on the leader.

// EnrolRequest asks for a join certificate. The host authenticates with its
// token, or has proven in the handshake that it knows the bootstrap secret.
type EnrolRequest struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Key     []byte `json:"key"` // PKIX
	TokenID string `json:"token_id,omitempty"`
	Secret  []byte `json:"secret,omitempty"` // the token's secret

	Detect time.Duration `json:"detect,omitempty"` // missing from versions that cannot change it
}

// MaxNameSize limits, in bytes, a name or the ID of a token that an unknown host sends.
const MaxNameSize = 63

// EnrolResponse is the response to an EnrolRequest.
type EnrolResponse struct {
	Cluster     string            `json:"cluster"`
	Certificate trust.Certificate `json:"certificate"`
}

// enrol issues a join certificate, with which the host may join within the next
// hour.
func (r *registrar) enrol(ctx context.Context, a EnrolRequest) (EnrolResponse, error) {
	from := rpc.CallerOf(ctx)
	if err := r.checkRequest(from, a); err != nil {
		return EnrolResponse{}, err
	}
	log := r.group.Log.With(zap.String("peer", from.Host), zap.String("member", a.Name), zap.String("token", a.TokenID))
	answer, err := r.certify(ctx, from, a)
	if err != nil {
		if reason := r.port.News(from.Host, err); reason != "" {
			log.Warn("refused a certificate to a joining host", zap.String("error", reason))
		}
		return EnrolResponse{}, err
	}
	log.Info("issued a certificate to a joining host")
	return answer, nil
}

// checkRequest rejects rate-limited and malformed requests, which are not worth
// logging.
func (r *registrar) checkRequest(from rpc.Caller, a EnrolRequest) error {
	if err := r.joinLimiter.allowed(from); err != nil {
		return err
	}
	if !datadir.IsID(a.ID) || len(a.Name) > MaxNameSize || len(a.TokenID) > MaxNameSize {
		r.joinLimiter.failed(from)
		return errors.New("malformed join request")
	}
	return nil
}

func (r *registrar) certify(ctx context.Context, from rpc.Caller, a EnrolRequest) (EnrolResponse, error) {
	now := time.Now()
	st := r.group.Machine.State()
	t := r.group.Host.LatestTiming()
	e := cluster.Enrolment{ID: a.ID, Timing: t.Number, Time: now, Expires: now.Add(cluster.EnrolmentLasts)}
	if from.Protocol != trust.Form {
		e.Token = a.TokenID
	}
	if err := r.mayEnrol(from, a, e); err != nil {
		r.joinLimiter.failed(from)
		return EnrolResponse{}, err
	}
	if err := timing.AllowsEnrolment(t, a.Detect); err != nil {
		return EnrolResponse{}, err
	}
	certificate, err := st.Authority.Certify(st.Cluster, a.ID, a.Key, now)
	if err != nil {
		return EnrolResponse{}, err
	}
	return EnrolResponse{st.Cluster, certificate}, r.replicator.Commit(ctx, cluster.Command{Enrol: &e})
}

// mayEnrol returns an error if the host must not receive a certificate.
func (r *registrar) mayEnrol(from rpc.Caller, a EnrolRequest, e cluster.Enrolment) error {
	st := r.group.Machine.State()
	t, known := st.Token(a.TokenID)
	switch {
	case from.Protocol == trust.Form:
	case a.TokenID == "":
		return ErrNoToken
	case known && !trust.Token{Secret: string(a.Secret)}.Matches(t.Hash):
		return cluster.RefusedToken("the secret of the token %s is wrong", a.TokenID)
	}
	if r.group.IsVoter(raft.ServerID(a.ID)) {
		return errTakenID
	}
	return st.MayEnrol(e)
}

// errTakenID rejects a request for a certificate with an existing voter's ID. A
// real voter already has its certificate, and a log that says so.
var errTakenID = hint.New("a member has the id of the host that wants to join",
	"the disk of the one that wants to join was copied or set back: stop vipd on that one, empty its data directory, "+
		"start vipd and join with a token")

// ErrNoToken says that a host has tried to join with neither a token nor a certificate.
var ErrNoToken = hint.New("a host needs a token to join", "run on a member: vipd token create")

// joinLimiter rate-limits failed join attempts per host. Hosts that know the
// bootstrap secret are exempt: they use no token and retry until they are
// members.
type joinLimiter struct {
	mu       sync.Mutex
	since    time.Time
	failures map[string]int // failed attempts by host
}

const (
	// JoinLimitWindow is the period over which failed joins are counted.
	JoinLimitWindow = time.Minute
	// MaxFailedJoins is how many joins of one host may fail in that period.
	MaxFailedJoins = 10
)

func (g *joinLimiter) allowed(from rpc.Caller) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if now := time.Now(); now.Sub(g.since) >= JoinLimitWindow {
		g.since = now
		g.failures = make(map[string]int)
	}
	if from.Protocol != trust.Form && g.failures[from.Host] >= MaxFailedJoins {
		return hint.New("too many attempts with invalid tokens", "wait a minute, and make a new one: vipd token create")
	}
	return nil
}

func (g *joinLimiter) failed(from rpc.Caller) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.failures[from.Host]++
}
