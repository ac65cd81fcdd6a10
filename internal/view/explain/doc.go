// Package explain turns the members' events around a change of holder into a
// readable incident report. It does no I/O, and the same events always give the
// same text.
package explain
