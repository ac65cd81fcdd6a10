// Command acceptance does on booted Debian hosts what the documents tell an operator to do. Three
// hosts with systemd, firewalld and NetworkManager, a client and the machine of an administrator are
// on one switch. The package is installed by apt, with nginx and Apache from Debian. The commands come
// from docs/tutorial.md, and must print what it shows. Then the service is restarted, reinstalled and
// killed, and the hosts are rebooted, stopped, frozen, upgraded, purged and set up again with
// cloud-init and Ansible. Two of them also follow docs/two-hosts.md as a pair. The flag -steps selects
// steps by title.
//
// After each step one host must answer for the floating address, and the page of the client must
// come from that host. Two hosts must never answer at once, as measured by a probe of each host
// every millisecond. The exit code is 0 only then.
//
// With -storage, other hosts follow docs/fencing.md and the recipe for PostgreSQL on a shared disk, and fence
// each other through simulated BMCs. No row that the client saw committed may be lost, and the file system must
// never be mounted twice.
//
// The Debian that the hosts boot is kept in a directory, because it takes minutes to make. Nothing
// else is left.
package main
