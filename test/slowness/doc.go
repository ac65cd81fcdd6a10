// Command slowness compares vipd with keepalived on hosts that are slow, or whose disks fail. Run it as root.
//
//	go run ./test/slowness                                   # the whole table
//	go run ./test/slowness -cells 'three/slow-disk/.*/crash' # some cells
//	go run ./test/slowness -cells flush-                     # the planned moves
//	go run ./test/slowness -vipd OTHER -detect 2s            # another build, another detection time
//
// A cell is named CLUSTER/CONDITION/HOSTS/EVENT. It runs both systems at the same time, each in a lab of its own and with
// the same detection time. The condition begins on some hosts, the event happens, and later the condition ends. Only
// what a client sees counts: whether a host answers for the VIP, and whether two do.
//
// The detection time is vipd's default, or what a condition is known to need, unless -detect sets it.
//
// The planned moves run last, and those with the same cluster and condition share their labs.
//
// The command prints a line for each cell, and exits with 1 if vipd loses one. The daemons' logs of such a cell are saved
// in dist/slowness.
package main
