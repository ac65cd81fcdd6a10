// Package heartbeat batches the heartbeats of all groups on a host. On each tick (a
// "beat"), it sends one small message to every member that is due a heartbeat,
// so the process wakes once for all of them.
//
// The package makes no decisions. Each group's [Guard] (see election/lease)
// supplies the heartbeats and interprets the responses; batching can only delay
// or lose them, as any network can. If a batch is not answered by the next
// tick, the guards send regular RPCs, unless it is large and has arrived.
package heartbeat
