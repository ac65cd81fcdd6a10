// Package witness implements a Raft voter that is just an object in an object
// store. It has no process: a member that sends it an RPC runs the follower's
// logic on the object's content, and writes the result back with
// compare-and-swap. The witness thus behaves like a follower whose steps are
// atomic and totally ordered, whoever executes them.
//
// The object holds the witness's term, vote and log, and the member to which
// its vote is promised. Package lease has the rules by which a lease may depend
// on that promise. The object is encrypted and authenticated with a key that
// only members have.
package witness
