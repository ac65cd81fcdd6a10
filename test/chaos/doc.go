// Command chaos causes faults of all kinds at the same time, at random, and checks whether two
// hosts ever answer for the floating address. It needs root:
//
//	sudo go run ./test/chaos -seed 7 -minutes 10
//
// A run is a series of rounds. In each round several faults happen at once for some seconds. Then
// all faults are repaired, and one holder must come back. The seed decides which faults happen,
// when, for how long, and whether a fault hits a given host or the present holder. The command
// writes a timeline as one HTML page, the data of the page as JSON, and the logs of the daemons.
//
// A TCP client on the VIP's segment checks a second invariant: once it has been unserved for more than
// 5 s, `vipd status --check` is not OK on any host. Every third round has one fault that lasts long enough.
//
// Two hosts have a witness in a store, and the store is among the faults.
//
// The exit code is 0 if all was well, 3 if only the return of a holder took longer than 3 × detect (two
// hosts: 9.5 s + 6 × detect),
// and 1 otherwise: if two hosts answered, if no holder came back within a minute, if status was falsely OK, or if hooks ran
// out of order.
package main
