// Package castingvote lets two hosts form a quorum without a third. Each group of a pair has a [Casting] vote, which counts
// on the one host that keeps it. A host's [Pairing] stores which host that is, exchanges it with the peer, takes the
// votes over, and yields them.
//
// Package pair has the rules of that ledger, and the daemon decides when to take over. Each loop runs in one goroutine,
// and all other methods are safe for concurrent use. docs/design.md lists the rules, and test/model/pair.pml checks them.
package castingvote
