// Package oracle tests vipd import against keepalived itself. It has only tests.
//
// A seed yields the keepalived.conf of each host and a sequence of check results, crashes and hangs.
// keepalived runs them in
// one lab, and vipd runs the imported files in another. After each step both must agree on who has each
// VIP, route and rule, and with which prefix length and label other programs see a VIP. They must also agree on the
// scripts: which ran with which arguments, environment and umask, how often a check ran, and that the old holder's ran
// before the new one's. The only exceptions are the intended
// differences, which docs/keepalived.md lists for users.
//
//	go test -tags integration ./test/oracle -parallel 10 -args -runs 200
//	go test -tags integration ./test/oracle -v -args -seed 17 -runs 1
package oracle
