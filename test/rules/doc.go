// Package rules has no code; its tests state which package may know what, and why, which hints may be
// given, that documents name what is there, which file writes what of the agent's state, how large a
// type may be, and that one statement does one thing.
package rules
