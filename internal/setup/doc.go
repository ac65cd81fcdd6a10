// Package setup prepares a host with one command, for vipd init and vipd join with --vip.
//
// [Run] derives the configuration from a [Request] and the routing table, and checks everything that it
// can before the first change. It then writes the file, takes the services out of the boot, starts vipd
// and enters the cluster. If a step fails, it undoes the earlier ones.
//
// A [Cutover] replaces keepalived in the same way.
package setup
