// Package rejoin holds the advice for a member whose files cannot be trusted.
package rejoin

// Hint says to wipe the data directory and join again. The other members have all of its data.
const Hint = "if the disk is healthy, rejoin this host: stop vipd, empty the data directory, start vipd, " +
	"and run the join command that `vipd token create` prints on a member; the host replaces its old membership"
