// Package events keeps this host's recent events in memory.
//
// An event is a log entry. The daemon logs as usual, and a [Recorder] teed into
// the logger keeps the entries, including those below the output level. Logging
// is therefore the only way to emit an event.
//
// An event is notable if its message has a [Kind]; operators and programs may
// look for those. All others are fine-grained events, from which `vipd explain`
// reconstructs what happened. They never evict notable ones.
//
// All functions are safe for concurrent use. Recording never blocks, whatever
// the readers do.
package events
