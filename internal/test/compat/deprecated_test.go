//nolint:staticcheck // the deprecated names are the subject
package compat_test

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/seats"
	"github.com/vipd/vipd/vip"
)

// These declarations use the names of release 0.1.0 with their types of then.
var (
	_ interface {
		CreateToken(context.Context, election.Use) (string, election.Token, error)
		Fenced(context.Context, election.Member, uint64) error
		Frozen() *election.Freeze
		HandOver(context.Context, election.Member, uint64) error
		Intend(string, election.Cause) error
		Lease() election.Lease
		Move(context.Context, election.Move) error
		Preempt(context.Context, string) error
		Prepare(context.Context, election.Member) error
		Release(uint64) error
		RevokeToken(context.Context, string) error
		Rotate(context.Context) error
		SetStanding(election.Standing)
		Status() election.Status
		Successor(context.Context, string) (election.Member, error)
		Tokens() []election.Token
		Trust() election.Trust
	} = (*election.Node)(nil)
	_ func(string, *zap.Logger) (election.Disk, error) = election.OpenDataDir
	_ election.Fence                                   = (*vip.Fence)(nil)

	_ = election.Config{Dial: election.Dialer(nil), Machine: election.MachineID(), Now: func() election.Instant { return 0 }}
	_ = election.Status{Members: []election.MemberStatus{}, History: []election.Change{}}
	_ = election.Standing{Priority: election.DefaultPriority, Checks: []election.Check{}}
	_ = []election.Fitness{election.Unable, election.Unwell, election.LastResort, election.Ready}
	_ = []election.Cause{election.ByItself, election.ByOperator}
	_ = []error{election.ErrNoLeader, election.ErrNotMember, election.ErrRemoved, (*election.UnknownError)(nil)}

	_ agent.Event   = agent.FenceChecked{Err: ""}
	_ agent.Action  = agent.SetStanding{}
	_ time.Duration = agent.HoldDown
	_               = agent.Leaving{To: &election.Member{}}

	_ = control.Status{Fence: control.Fence{Armed: true}}
	_ = []interface{ Release() error }{(*control.Socket)(nil), (*vip.Binder)(nil)}
	_ = []health.Probe{health.Program{Name: ""}, health.Script{User: health.User{}}}
	_ = hooks.Config{User: hooks.User{}}

	_ func(*hooks.Runner, context.Context, hooks.Event) error = (*hooks.Runner).Run
	_ func(net.Addr) netip.Prefix                             = seats.Origin
)

func TestSeatsCountConnectionsAsBefore(t *testing.T) {
	inner, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := seats.Listener{Listener: inner, Seats: seats.New[netip.Prefix](2)}
	defer l.Close()
	client, err := new(net.Dialer).DialContext(t.Context(), "tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer accepted.Close()
	ended, seat := false, l.Seats.Take(client, netip.Prefix{})
	seat.OnEnd(func() { ended = true })
	both := l.Seats.Taken()
	seat.Leave()
	if one := l.Seats.Taken(); both != 2 || one != 1 || ended {
		t.Errorf("%d places are taken, and %d after Leave; ended: %t", both, one, ended)
	}
	if seat.Close(); !ended {
		t.Error("Close does not call the function of OnEnd")
	}
}
