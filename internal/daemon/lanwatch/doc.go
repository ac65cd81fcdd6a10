// Package lanwatch is the daemon's side of the local network. It announces the VIPs at a pace that switches accept, and
// watches for address conflicts, MTU mismatches and unreachable VIPs.
package lanwatch
