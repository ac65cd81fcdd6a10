// Package kernels holds the cluster tests that tools/kernels runs in a guest, on each supported
// kernel. They need kernel modules that a developer's machine may lack: bonding, 8021q, vrf, ip_vs.
package kernels
