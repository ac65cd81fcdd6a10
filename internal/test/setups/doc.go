// Package setups tests the recipes for Kubernetes and DRBD. What changes a whole machine, as a kubelet or a kernel
// module does, runs in Debian guests under QEMU, each of which takes the place of a host of the lab. Run it with
// tools/setups.
package setups
