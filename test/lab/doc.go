// Package lab builds a small data centre out of network namespaces: hosts on one switch, a client,
// and a load balancer with direct server return. Programs run unchanged and exchange real packets.
// Network faults happen in the switch, so a host notices no more than in a broken real network. A
// [Prober] asks every host each millisecond whether the host accepts packets for the floating
// address. All claims about outages and about two holders are measured by the prober.
//
// Faults are as real as possible: faults of the network, of processes and of disks, exhausted
// limits, and mistakes of operators.
//
// After [Lab.Close] everything that a lab made (namespaces, processes, files, mounts) is gone, and
// also after the lab's process was killed. The lab does not judge results and knows nothing of
// elections. The lab needs root, and the programs ip and nft; some parts need apache2, keepalived,
// tc or /dev/fuse. The exported types may be used by any goroutine.
package lab
