// Package election decides which member holds the lease on the VIPs. The
// members elect a leader with hashicorp/raft. The guard from package lease
// wraps Raft's transport and ensures that at most one gate is open at any
// instant. The caller learns of the lease through [Node.Lease] and
// [Node.Changed], and decides what a holder does with it, such as binding VIPs
// and running hooks.
//
// Throughout the package, T is the failure detection timeout, [Config.Detect].
// All methods of [Node] are safe for concurrent use.
//
// # Files
//
// Start with node.go. A [Node] is this host's part in one group, and assemble.go builds it from its components.
//
//   - A node and its host: raft_group.go, role.go, host.go, host_state.go, identity.go.
//   - The lease: loops.go watches it, and restart.go carries it across a restart.
//   - Who is elected: report.go (health and priority), cold_start.go, cut_off.go, spread.go.
//   - Switchover: handover.go, successor.go.
//   - The log: replicator.go, compact.go, yield.go.
//   - Peer calls: api.go, endpoint.go, client.go, server.go, peers.go, detour.go.
//   - Connections: access.go, beats.go, warm.go, sockets.go.
//   - Joining and leaving, on the host concerned: bootstrap.go, join.go, removal.go, lostdata.go.
//   - Membership, on the leader: membership.go, admit.go, votes.go, remove.go, failed_change.go.
//   - Certificates and join tokens: pki.go, registrar.go, enrol.go.
//   - Named groups: group.go, named_group.go, founding.go, group_membership.go.
//   - Which group may have a VIP: claims.go, claimed.go, established.go.
//   - Changing T: detect.go, detect_network.go, detect_survey.go, timing.go.
//   - The witness in an object store: witness.go, witness_admin.go, witness_view.go.
//   - A pair and its casting vote: pairing.go, pairing_status.go, pairing_meet.go, pairing_takeover.go,
//     pairing_yield.go, pairing_rewind.go, pair_admin.go, casting.go, casting_wire.go.
//   - A restored host: marks.go, restore.go, catch_up.go, divergence.go, internal/lineage.
//   - Permanent quorum loss: recover.go, recover_groups.go, recover_term.go.
//
// These subjects use the log and the peer calls, but do not decide the lease:
//
//   - The history of holders, and whom to fence: holders.go, release.go, stop_failure.go.
//   - Dirty records: dirty_log.go, dirty_members.go, internal/dirtylog.
//   - Downtime: downtime.go, downtime_runs.go, downtime_ledger.go, downtime_outages.go, internal/downtime.
//   - Status and diagnostics: status.go, loss.go, readiness.go, internal/diagnose, internal/rejoin.
//   - The events of other members: peer_events.go, internal/eventquery.
//   - Operators' commands: commands.go, maintenance.go, drill.go.
//   - The relay's members: tunnel.go.
//
// The rest supports all subjects:
//
//   - Earlier releases: deprecated.go (Go names), legacy.go (peer calls), internal/record (state that they must
//     keep).
//   - Waiting: broadcast.go, future.go.
//   - Mutation tests: mutants.go, nomutants.go.
//
// Put a new subject in a package below internal, and only its peer calls here.
package election
