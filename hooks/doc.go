// Package hooks runs the operator's scripts. It calls the notify script as
// keepalived does, so existing scripts work unchanged. The prepare and fence
// scripts are called the same way.
//
// Calls never overlap, except for the event script, which runs independently of
// the others. A call ends when the script's own process exits or the timeout
// expires. On timeout the script's whole process group is killed.
//
// A call does not wait for a service that the script leaves running. Whatever
// the service writes to the inherited output is read, and discarded once this
// process has ended.
//
// If this process is killed, the kernel kills the script too. Otherwise an
// orphaned script could start the service after the next vipd has stopped it.
//
// With [Config.Detach] the notify scripts run as under keepalived instead: they
// start in order, may overlap, and are never killed.
//
// The caller decides which events to deliver and which to skip. A Runner is
// safe for concurrent use.
package hooks
