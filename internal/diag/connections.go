package diag

import "fmt"

// The codes about the connections of clients.
var (
	CodeResetFailed = declare("reset_failed",
		"a move in the last ten minutes did not reset all client connections")
	CodeRelayTableFull = declare("relay_table_full",
		"the relay's table of open connections is at least 90% full")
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
