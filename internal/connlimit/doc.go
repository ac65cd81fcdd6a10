// Package connlimit limits the open connections of a public listener and shares
// them fairly among the clients.
//
// Every new connection is accepted, and a client with no more than its fair
// share keeps its connections whatever others do. A flood therefore only evicts
// connections of the clients that cause it. The package is independent of the
// protocol.
//
// All functions are safe for concurrent use. Only Accept blocks.
package connlimit
