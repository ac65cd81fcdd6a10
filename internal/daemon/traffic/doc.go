// Package traffic makes clients follow the holder. It times a switchover by the load balancer's probes, tells the kernels
// of the other members where to relay packets, and resets the connections that the previous holder has left behind.
package traffic
