// Package program runs the operator's programs: check scripts and hooks.
//
// A program starts with exactly the given user, groups and environment, and
// without vipd's protection from the OOM killer. If vipd runs as root, a
// program run as another user has none of vipd's capabilities. A program run as
// vipd's own user inherits them.
//
// On timeout vipd sends SIGTERM and, 50 ms later, SIGKILL to the whole process
// group, and does not wait for a process stuck in uninterruptible sleep. If vipd
// itself is killed, the kernel kills the program too (PR_SET_PDEATHSIG,
// prctl(2)), but not the program's children, and not a [Command] that is Detached.
package program
