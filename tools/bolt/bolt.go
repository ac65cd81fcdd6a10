// Package bolt gives the names of github.com/boltdb/bolt to what has taken the place of that module, go.etcd.io/bbolt.
//
// hashicorp/raft-boltdb names the old module for a migration that vipd never runs. The old module is no longer maintained,
// and does not build for riscv64 and loong64. For those two, ../bolt.work puts this module in its place.
package bolt

import "go.etcd.io/bbolt"

// Options are those of bbolt.
type Options = bbolt.Options

// Open is bbolt's.
var Open = bbolt.Open
