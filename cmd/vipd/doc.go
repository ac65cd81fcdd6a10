// Command vipd is the VIP failover daemon and its operator commands. The daemon
// itself is in package daemon; this package has the flags, the output and the
// exit codes.
package main
