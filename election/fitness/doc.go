// Package fitness tells the cluster this host's health and priority in one group, and passes its eligibility on to the
// lease. From the same state, a [Reporter] derives how long this host waits before it campaigns, and why it has lost
// its last lease. The daemon decides the [Condition].
//
// Each loop runs in one goroutine, and all other methods are safe for concurrent use.
package fitness
