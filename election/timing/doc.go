// Package timing changes the failure detection timeout, detect or T, while the holders keep their leases. The leader's
// [Changer] commits the two steps of a change, and each [Stepper] stores them and applies them to all its groups (Rule
// "detect", test/model/detect.pml).
//
// Each loop runs in one goroutine, and all other methods are safe for concurrent use.
package timing
