// Package server is a small object store that holds the registers of many
// clusters on one machine, for sites without a cloud store. Package store is
// its client. The server treats the content as opaque and is not a member of
// any cluster.
//
// An acknowledged write survives a crash of the machine. A write replaces only
// the version that it names, which is checked once the whole body has arrived.
// Each cluster has a token and its own quota of disk space, requests and time,
// which no other cluster can use up.
//
// A [Directory] may be used by several processes, and its methods are safe for
// concurrent use.
package server
