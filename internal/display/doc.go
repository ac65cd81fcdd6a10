// Package terminal lays out text output. It sanitizes text from other hosts,
// truncates it to a width, aligns columns, and adds colours if the output is a
// terminal.
package display
