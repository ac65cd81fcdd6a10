// Package join makes this host create, join or leave a cluster: a [Joiner] at an operator's command, and a [Bootstrap]
// automatically. Packages pki and member have the leader's side.
//
// [Bootstrap.Run] runs in one goroutine, and all other methods are safe for concurrent use.
package join
