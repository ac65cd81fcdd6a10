package raftio

import (
	"fmt"
	"net/netip"
	"strings"
	"unicode"

	"github.com/hashicorp/raft"
)

// CheckCall validates an RPC. It rejects one that would make Raft panic or persist
// data that no real member could send. own is the local term.
func CheckCall(command any, own uint64) error {
	switch c := command.(type) {
	case *raft.RequestVoteRequest:
		return CheckTerm(c.Term, own)
	case *raft.RequestPreVoteRequest:
		return CheckTerm(c.Term, own)
	case *raft.AppendEntriesRequest:
		return checkAppend(c, own)
	case *raft.InstallSnapshotRequest:
		return checkSnapshot(c, own)
	}
	return nil
}

func checkAppend(c *raft.AppendEntriesRequest, own uint64) error {
	for i, entry := range c.Entries {
		if err := CheckEntry(entry, c.PrevLogEntry+1+uint64(i)); err != nil {
			return err
		}
		if entry.Term > c.Term {
			return fmt.Errorf("entry %d is of term %d, its leader of term %d", entry.Index, entry.Term, c.Term)
		}
	}
	return CheckTerm(c.Term, own)
}

func checkSnapshot(c *raft.InstallSnapshotRequest, own uint64) error {
	if c.SnapshotVersion != raft.SnapshotVersionMax || c.Size < 0 || c.Size > MaxCall {
		return fmt.Errorf("a snapshot of version %d and %d bytes", c.SnapshotVersion, c.Size)
	}
	if c.LastLogTerm > c.Term || c.LastLogIndex > MaxTerm {
		return fmt.Errorf("a snapshot of entry %d of term %d, its leader of term %d", c.LastLogIndex, c.LastLogTerm, c.Term)
	}
	if err := CheckTerm(c.Term, own); err != nil {
		return err
	}
	return configuration(c.Configuration)
}

// Raft permanently adopts any term that a peer sends, and the largest term
// wraps around to 0. Real elections reach neither limit: at one per
// millisecond, maxTermJump takes 34 years.
const (
	MaxTerm     = 1 << 62 // the highest accepted term
	maxTermJump = 1 << 40 // maximum lead over the local term, so that one RPC cannot exhaust the terms
)

// CheckTerm rejects an implausible term from a peer. own is the local term. If it is
// 0, this member is new and accepts any term up to [MaxTerm].
func CheckTerm(term, own uint64) error {
	if term > MaxTerm || (own > 0 && term > own+maxTermJump) {
		return fmt.Errorf("term %d is out of range", term)
	}
	return nil
}

// CheckEntry returns an error unless entry, from a peer or the disk, is a valid log
// entry with this index.
func CheckEntry(entry *raft.Log, index uint64) error {
	if entry == nil || entry.Index != index || index == 0 {
		return fmt.Errorf("entry %d is missing", index)
	}
	switch entry.Type {
	case raft.LogCommand, raft.LogNoop, raft.LogBarrier:
		return nil
	case raft.LogConfiguration:
		if err := configuration(entry.Data); err != nil {
			return fmt.Errorf("entry %d: %w", index, err)
		}
		return nil
	default:
		return fmt.Errorf("entry %d is of kind %d", index, entry.Type)
	}
}

func configuration(encoded []byte) error {
	if err := CheckValue(encoded); err != nil {
		return fmt.Errorf("a configuration: %w", err)
	}
	var c raft.Configuration
	if err := Contain(func() error {
		c = raft.DecodeConfiguration(encoded)
		return nil
	}); err != nil {
		return err
	}
	for _, s := range c.Servers {
		if !IsWord(string(s.ID)) || !IsAddress(string(s.Address)) {
			return fmt.Errorf("a configuration with a member %.300q at %.300q", s.ID, s.Address)
		}
	}
	return nil
}

// Contain runs f, which decodes possibly corrupt data, and converts a panic
// into an error.
func Contain(f func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%v", p)
		}
	}()
	return f()
}

// maxWord is the maximum length of an id, a name or a version, in bytes.
const maxWord = 255

// IsWord reports whether text is a valid ID, name or version: 1 to 255 bytes,
// printable and without spaces, so that different values look different.
func IsWord(text string) bool {
	odd := func(r rune) bool {
		return r == unicode.ReplacementChar || unicode.IsSpace(r) || !unicode.IsPrint(r)
	}
	return text != "" && len(text) <= maxWord && !strings.ContainsFunc(text, odd)
}

// IsAddress reports whether text is an IP address and port in canonical form,
// which vipd needs to compare addresses as strings.
func IsAddress(text string) bool {
	a, err := netip.ParseAddrPort(text)
	return err == nil && a.String() == text
}
