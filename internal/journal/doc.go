// Package journal implements the daemon's log. Logging never blocks, even if
// the reader hangs. Under systemd it writes journal entries with fields;
// otherwise text or JSON lines.
package journal
