// Command workloads tests that a working service does not notice vipd, with keepalived as the control.
//
// A row of its table is a program of Debian under one condition, in which nothing is broken. Two sites of three booted
// hosts, or of two for a pair, run the row at the same time, one with vipd and one with keepalived. Their clients make
// the same requests, and the row ends with a switchover. vipd loses the row if
//
//   - more requests fail, or more connections break, than under keepalived,
//   - the VIP moves before the switchover,
//   - the status is wrong,
//   - the program logs clearly more than under keepalived, or
//   - the program does not answer on the VIP after the switchover.
//
// A row is void if the control fails, or if the condition did not come about there. The exit code is 0 only if no row
// is lost or void.
//
// programs.go has the table, conditions.go its columns, and verdict.go the comparison. The Debian that the hosts boot
// is kept in a directory, because it takes minutes to make. Nothing else is left.
package main
