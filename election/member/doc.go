// Package member changes who is a member and who votes. A host has several Raft groups: the default group, whose
// members are those of the cluster, and a named group for each further set of VIPs with its own holder. Only a group's
// leader can change its members, so the code here acts only on a leader:
//
//   - The [Roster] decides for the cluster. It admits and removes hosts, adds and removes the witness in an object
//     store, and creates the named groups.
//   - A [Sync] repeats the cluster's changes in one named group.
//   - Both go through the group's [Membership], which changes one member at a time, and leaves T between two changes so
//     that no lease outlasts the majority that it rests on. T is the failure detection timeout. It changes the
//     voters only if a majority of the new ones has just shown that it can write.
//
// Package join has the side of the host that joins or leaves. Each loop runs in one goroutine, and all other methods
// are safe for concurrent use.
package member
