package election

import (
	"context"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/peerport"
)

// This file keeps the names of release 0.1.0 that have since moved or changed.

// Cause is the earlier name of [cluster.Cause].
//
// Deprecated: Use [cluster.Cause].
type Cause = cluster.Cause

// Change is the earlier name of [cluster.Change].
//
// Deprecated: Use [cluster.Change].
type Change = cluster.Change

// Check is the earlier name of [cluster.Check].
//
// Deprecated: Use [cluster.Check].
type Check = cluster.Check

// Freeze is the earlier name of [cluster.Freeze].
//
// Deprecated: Use [cluster.Freeze].
type Freeze = cluster.Freeze

// Lease is the earlier name of [cluster.Lease].
//
// Deprecated: Use [cluster.Lease].
type Lease = cluster.Lease

// Member is the earlier name of [cluster.Member].
//
// Deprecated: Use [cluster.Member].
type Member = cluster.Member

// MemberStatus is the earlier name of [cluster.MemberStatus].
//
// Deprecated: Use [cluster.MemberStatus].
type MemberStatus = cluster.MemberStatus

// Status is the earlier name of [cluster.Status].
//
// Deprecated: Use [cluster.Status].
type Status = cluster.Status

// Token is the earlier name of [cluster.Token].
//
// Deprecated: Use [cluster.Token].
type Token = cluster.Token

// UnknownError is the earlier name of [cluster.UnknownError].
//
// Deprecated: Use [cluster.UnknownError].
type UnknownError = cluster.UnknownError

// Use is the earlier name of [cluster.Use].
//
// Deprecated: Use [cluster.Use].
type Use = cluster.Use

// Dialer is the earlier name of [peerport.Dialer].
//
// Deprecated: Use [peerport.Dialer].
type Dialer = peerport.Dialer

// Disk is the earlier name of [datadir.Disk].
//
// Deprecated: Use [datadir.Disk].
type Disk = datadir.Disk

// Fence is the earlier name of [lease.Gate].
//
// Deprecated: Use [lease.Gate].
type Fence = lease.Gate

// Fitness is the earlier name of [lease.Fitness].
//
// Deprecated: Use [lease.Fitness].
type Fitness = lease.Fitness

// Instant is the earlier name of [lease.Instant].
//
// Deprecated: Use [lease.Instant].
type Instant = lease.Instant

// Standing is the earlier name of [Condition].
//
// Deprecated: Use [Condition].
type Standing = Condition

// ByItself is the earlier name of [cluster.ByItself].
//
// Deprecated: Use [cluster.ByItself].
const ByItself = cluster.ByItself

// ByOperator is the earlier name of [cluster.ByOperator].
//
// Deprecated: Use [cluster.ByOperator].
const ByOperator = cluster.ByOperator

// DefaultPriority is the earlier name of [cluster.DefaultPriority].
//
// Deprecated: Use [cluster.DefaultPriority].
const DefaultPriority = cluster.DefaultPriority

// Unable is the earlier name of [lease.Unable].
//
// Deprecated: Use [lease.Unable].
const Unable = lease.Unable

// Unwell is the earlier name of [lease.Unwell].
//
// Deprecated: Use [lease.Unwell].
const Unwell = lease.Unwell

// LastResort is the earlier name of [lease.LastResort].
//
// Deprecated: Use [lease.LastResort].
const LastResort = lease.LastResort

// Ready is the earlier name of [lease.Ready].
//
// Deprecated: Use [lease.Ready].
const Ready = lease.Ready

// ErrNoLeader is the earlier name of [cluster.ErrNoLeader].
//
// Deprecated: Use [cluster.ErrNoLeader].
var ErrNoLeader = cluster.ErrNoLeader

// ErrNotMember is the earlier name of [cluster.ErrNotMember].
//
// Deprecated: Use [cluster.ErrNotMember].
var ErrNotMember = cluster.ErrNotMember

// ErrRemoved is the earlier name of [cluster.ErrRemoved].
//
// Deprecated: Use [cluster.ErrRemoved].
var ErrRemoved = cluster.ErrRemoved

// MachineID is the earlier name of [datadir.MachineID].
//
// Deprecated: Use [datadir.MachineID].
func MachineID() string { return datadir.MachineID() }

// OpenDataDir is the earlier name of [datadir.Open].
//
// Deprecated: Use [datadir.Open].
func OpenDataDir(dir string, log *zap.Logger) (Disk, error) { return datadir.Open(dir, log) }

// SetStanding is the earlier name of [Node.SetCondition].
//
// Deprecated: Use [Node.SetCondition].
func (n *Node) SetStanding(s Standing) { n.SetCondition(s) }

// CreateToken is the earlier name of [PKI.CreateToken].
//
// Deprecated: Use [PKI.CreateToken].
func (n *Node) CreateToken(ctx context.Context, u Use) (text string, t Token, err error) {
	return n.PKI.CreateToken(ctx, u)
}

// RevokeToken is the earlier name of [PKI.RevokeToken].
//
// Deprecated: Use [PKI.RevokeToken].
func (n *Node) RevokeToken(ctx context.Context, id string) error {
	return n.PKI.RevokeToken(ctx, id)
}

// Rotate is the earlier name of [PKI.Rotate].
//
// Deprecated: Use [PKI.Rotate].
func (n *Node) Rotate(ctx context.Context) error { return n.PKI.Rotate(ctx) }

// Tokens is the earlier name of [PKI.Tokens].
//
// Deprecated: Use [PKI.Tokens].
func (n *Node) Tokens() []Token { return n.PKI.Tokens() }

// Trust is the earlier name of [PKI.Trust].
//
// Deprecated: Use [PKI.Trust].
func (n *Node) Trust() Trust { return n.PKI.Trust() }

// Fenced is the earlier name of [Holders.Fenced].
//
// Deprecated: Use [Holders.Fenced].
func (n *Node) Fenced(ctx context.Context, m Member, term uint64) error {
	return n.Holders.Fenced(ctx, m, term)
}

// Release is the earlier name of [Holders.Released].
//
// Deprecated: Use [Holders.Released].
func (n *Node) Release(term uint64) error { return n.Holders.Released(term) }

// HandOver is the earlier name of [Mover.HandOver].
//
// Deprecated: Use [Mover.HandOver].
func (n *Node) HandOver(ctx context.Context, to Member, term uint64) error {
	return n.Mover.HandOver(ctx, to, term)
}

// Intend is the earlier name of [Mover.Intend].
//
// Deprecated: Use [Mover.Intend].
func (n *Node) Intend(reason string, cause Cause) error { return n.Mover.Intend(reason, cause) }

// Preempt is the earlier name of [Mover.Preempt].
//
// Deprecated: Use [Mover.Preempt].
func (n *Node) Preempt(ctx context.Context, reason string) error {
	return n.Mover.Preempt(ctx, reason)
}

// Prepare is the earlier name of [Mover.Prepare].
//
// Deprecated: Use [Mover.Prepare].
func (n *Node) Prepare(ctx context.Context, to Member) error { return n.Mover.Prepare(ctx, to) }

// Move is the earlier name of [Mover.Move].
//
// Deprecated: Use [Mover.Move].
func (n *Node) Move(ctx context.Context, m Move) error {
	_, err := n.Mover.Move(ctx, m)
	return err
}

// Successor is the earlier name of [Mover.Successor].
//
// Deprecated: Use [Mover.Successor].
func (n *Node) Successor(ctx context.Context, target string) (Member, error) {
	least := lease.Ready
	if target == "" && !n.reporter.Reported().Able { // an unhealthy member succeeds only one that can't hold at all
		least = lease.Unwell
	}
	return n.Mover.Successor(ctx, target, least)
}

// Restored is the same as [Node.Restored].
//
// Deprecated: Use [Node.Restored].
func (v *Mover) Restored() bool { return v.group.Restored() }

// Restored is the same as [Node.Restored].
//
// Deprecated: Use [Node.Restored].
func (h *Holders) Restored() bool { return h.group.Restored() }

// Restored is the same as [Node.Restored].
//
// Deprecated: Use [Node.Restored].
func (p *PKI) Restored() bool { return p.group.Restored() }

// Restored is the same as [Node.Restored].
//
// Deprecated: Use [Node.Restored].
func (w *Witness) Restored() bool { return w.group.Restored() }

// Restored is the same as [Node.Restored].
//
// Deprecated: Use [Node.Restored].
func (m Maintenance) Restored() bool { return m.group.Restored() }
