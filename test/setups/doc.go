// Package setups tests the recipes for Kubernetes and DRBD. What changes a whole machine, as a kubelet or a kernel
// module does, runs in Debian guests under QEMU, each of which takes the place of a host of the lab. The tests read
// their commands from the guides in docs. Run them with tools/setups.
package setups
