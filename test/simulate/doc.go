// Package simulate runs whole clusters in one process on virtual time (testing/synctest). Two to
// five hosts run the real daemon ([daemon.Session]) with the real hashicorp/raft. Everything
// outside the daemon is simulated: TCP connections, disks, the kernel with gate and address, the
// clock of each host, the scripts, and operators. A nemesis draws faults from a seed, several at a
// time.
//
// The world checks the invariants of invariants.go for each group at every change, and counts their verdicts. A run
// can fail only through one of them. The cases that are excused are in exemptions.go, each with its reason. No
// goroutine may leak.
//
// In the profile [Operations] an operator adds, renames and removes groups, moves VIPs between them, adds and
// removes the witness and replaces hosts, all during faults. In the profile [Timing] an operator changes detect
// and recovers from a lost majority. In the profile [Restores] an operator restores hosts from
// backups, and another machine serves the VIPs during an outage. In the profile [Fencing] a fenced host stays off
// until an operator repairs it. In the profile [Pairs] two hosts have a casting vote, in one of the three modes. Between
// the rounds it stages the failures for which a mode makes a promise, and in the end the pair gets a third vote.
// In the profile [Slowness] disks, processors and links stay slow, and staged events must cost no more than they have to.
//
// The rule for the service is judged from a census of what really runs on each host, in all groups (census.go).
//
// The simulation can delay a whole process, or one goroutine of a process. A goroutine can be
// delayed wherever it sends, receives, reads the clock, writes to the disk, stores to the gate or
// asks the kernel, even while it holds the lock of the rules. Between two such places a goroutine
// takes no time. A goroutine that holds another lock must not be delayed, since virtual time stands
// still while any goroutine waits for a sync.Mutex. For that reason the identity is written at once
// (see keyIdentity).
//
// Timers of a daemon run at the true rate. The clock that the rules and the gate read runs at the
// host's own rate.
//
// A seed replays when faults begin and how long they last; the hosts that a fault hits may depend
// on the present holder. A seed replays the delays of the network as far as segments are sent in
// the same order, raft's random timeouts, and the ids of the members. The Go runtime decides which
// ready goroutine runs first, and which ready case of a select is taken. So the same seed may take
// another course, and a failure prints what has happened.
//
// Not simulated are: messages doubled by the network (TCP prevents that; raft's own repetitions are
// simulated), failing reads from the disk, and the real kernel, which package test/lab tests.
package simulate
