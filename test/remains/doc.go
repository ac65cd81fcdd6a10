// Command remains runs a command, and fails if the command leaves something behind: processes,
// mounts, network namespaces or temporary files.
//
// Only what the command itself has left counts, not what other programs on this machine do or did.
// For this purpose remains becomes the parent of all orphaned processes below the command (a
// subreaper, prctl(2)), and gives the command a new directory for temporary files. A lab keeps its
// directory there until its namespaces are gone.
package main
