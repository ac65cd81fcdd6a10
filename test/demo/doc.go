// Command demo shows vipd at work on this machine. Three hosts, a load balancer with direct server
// return and a client run in network namespaces. The demo forms a cluster with the commands that an
// operator types. A notify script, written as for keepalived, starts a real Apache. Then one fault
// follows another. The demo shows which host answered for the floating address at which time, as
// measured by a probe of each host every millisecond. The exit code is 0 only if the address moved
// each time and two hosts never answered at once. With -picture, it also draws the first fault for the README.
package main
