// Package holders keeps a group's history of holders in its log: who has held in which term and why, and which earlier
// holders the next one must fence. It fences nobody itself.
//
// [History.LogChange] is called by one goroutine, and all other methods are safe for concurrent use.
package holders
