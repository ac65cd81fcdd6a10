// Package rules has no code; its tests state which package may know what, and why, which hints may be
// given, that documents name what is there, which file writes what of the agent's state, and how large a
// type may be.
package rules
