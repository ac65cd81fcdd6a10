// Command attack attacks three running daemons, and checks whether they stay small, keep their
// leader and go on answering. The attackers are a host on the same network segment, without the
// certificate of a member, and an unprivileged user on the hosts themselves. The command needs
// root; `sudo go run ./test/attack` runs it.
//
// The attacks run one after another, each against the holder and a follower at the same time. The
// attacker is a separate process in a separate network namespace. The effect on the daemons is
// measured from outside: their memory and descriptors in /proc, the probe as a load balancer asks
// it, `vipd status`, the length of the logs, and each millisecond whether exactly one host answers
// for the floating address. The exit code is 0 if no bound was broken.
package main
