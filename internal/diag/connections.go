package diag

import "fmt"

// The codes about the connections of clients.
var (
	CodeResetFailed = declare("reset_failed",
		"a move in the last ten minutes did not reset all client connections")
	CodeRelayTableFull = declare("relay_table_full",
		"the relay's table of open connections is at least 90% full")
	CodeNeighbourStale = declare("neighbour_stale",
		"in the last minute, a neighbour has sent its packets for a VIP to this standby, and none to the holder")
)

// ResetFailed says why clients may still wait on connections that have ended with a move.
func ResetFailed(why, hint string) Diagnostic {
	return Diagnostic{CodeResetFailed, Warning, "", "not all client connections were reset at the last move: " + why, hint}
}

// RelayTableFull says that the relay has little or no room for more connections.
func RelayTableFull(limit int) Diagnostic {
	return Diagnostic{
		CodeRelayTableFull, Warning, "", fmt.Sprintf("the relay's table of %d open connections is full or nearly so; further ones may hang after a pause", limit),
		"close idle connections in the service, or split the VIPs into groups, which each have a table",
	}
}

// NeighbourStale says that a neighbour on an interface has not followed the VIP to its holder.
func NeighbourStale(neighbour, link, holder string) Diagnostic {
	return Diagnostic{
		CodeNeighbourStale, Warning, neighbour,
		fmt.Sprintf("the neighbour %s on %s is not served: it still sends to this host, although %s has announced the VIP", neighbour, link, holder),
		"clear its ARP or neighbour entry for the VIP; for later moves, let it accept gratuitous ARP, or set `relay: true`",
	}
}
