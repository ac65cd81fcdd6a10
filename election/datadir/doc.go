// Package datadir persists a member's identity, votes, log and snapshots.
// [Open] verifies the files and rejects corruption that a power loss cannot
// explain. Raft writes to a [Store], which detects hung writes and refuses to
// write after a failed one.
package datadir
