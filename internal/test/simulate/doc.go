// Package simulate runs whole clusters in one process on virtual time (testing/synctest). Two to
// five hosts run the real daemon ([daemon.Session]) with the real hashicorp/raft. Everything
// outside the daemon is simulated: TCP connections, disks, the kernel with gate and address, the
// clock of each host, the scripts, and operators. A nemesis draws faults from a seed, several at a
// time. The world checks these invariants for each group at every change:
//
//   - At most one gate is open, each by the clock of its own host.
//   - An address stays bound behind a closed gate only for a short time, or during grace.
//   - A witness binds nothing, a paused host begins no lease, and a frozen cluster keeps its holder.
//   - A holder removes the address before it hands over. With a fence hook, a host binds the address
//     only after every earlier holder has released it on record or was fenced.
//   - A leader that has stopped its service cleanly records that, and a host with that record is not fenced.
//   - A host stops its service before it hands over, when its lease and grace period have ended, and when
//     its group fails. A switchover does not wait for an address that can't be removed.
//   - A host does not start the service while its exclusive check fails. The last resort starts it even
//     without its routes. The neighbours hear of each holder.
//   - No daemon exits unasked, except for a fault of the disk with the cluster's log, or as the only
//     voter. No goroutine leaks.
//   - Unhealthy hosts do not pass the lead around.
//   - Hooks do not overlap and run once for each change, MASTER only under a lease, and never
//     with a lower term than before.
//   - Units start in order behind an open gate, and stop in reverse before a release. They run on the
//     holder and on no standby, and only a real failure fails their checks.
//   - Only a lease holder writes to the cloud provider. After the last fault and the last late call, each address
//     points at its holder within the bound of docs/clouds.md.
//   - `vipd restart` runs no hook and resets no connection while the host stays healthy and its gate open.
//   - The probe calls a host the holder only behind an open gate, and not while its service stops.
//   - A relayed packet is accepted only behind an open gate, crosses one tunnel at most, and comes
//     from a member.
//   - Acknowledged joins, removals and transfers stay in effect, and history never changes.
//   - After the last fault a member holds within 8 × detect + 5 s, and in the end the preferred
//     host holds if it preempts.
//   - If a host says that a failover would work and then only the holder fails, a healthy successor serves. If it
//     says that it would not, it has a warning, and none serves.
//   - No host preempts while it is stuck in a hook, or takes the VIP from a working holder to a service
//     that is known to be dead. No hold-down keeps the VIP on a holder whose weighted check fails.
//
// In the profile [Operations] an operator adds, renames and removes groups, moves VIPs between them, adds and
// removes the witness and replaces hosts, all during faults. Then these invariants hold as well:
//
//   - No VIP is behind two open gates, in whichever groups.
//   - When a group is removed, its STOP hook ends before another group starts the service on its VIPs.
//   - A reload applies the whole file, or changes nothing: it loses no grant, and removes no VIP or
//     route even for a moment.
//   - The service of a group without an address does not run under two names.
//   - A healthy majority with the same files serves each VIP, and can remove the lost host.
//   - A healthy cluster reports no warning.
//   - With spread, the groups of a lost host go to the hosts that hold the fewest.
//
// In the profile [Timing] an operator changes detect, downgrades hosts and recovers from a lost majority. Members that
// are not changing detect must use the same, and a detect that is too short for the network can be raised again.
//
// In the profile [Restores] an operator restores hosts from backups, and another machine serves the VIPs during an
// outage. No gate may open until that machine is gone.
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
// simulated), failing reads from the disk, and the real kernel, which package internal/test/lab tests.
package simulate
