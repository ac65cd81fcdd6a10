// Package versus has what the programs share that compare vipd with keepalived: a [Table] chooses cells and runs them,
// [Both] runs the two systems of a cell, a [Report] prints the results, and [Markdown] formats them for the manual.
//
// The site and the rival are in the lab: see [lab.Stage] and [lab.KeepalivedConfig]. Each program has its own conditions
// and its own rule for a verdict.
package versus
