// Package display formats text for people. It words times and durations, sanitizes text from other hosts, truncates it to
// a width, aligns columns, and adds colours if the output is a terminal.
package display
