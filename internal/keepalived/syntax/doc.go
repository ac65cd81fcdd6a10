// Package syntax reads a keepalived.conf(5) into a tree of statements, as keepalived 2 does. It applies
// comments, @host conditions, variables, ~SEQ, ~LST and include, and knows nothing of vipd.
//
// keepalived logs most mistakes and continues. [Parse] does the same where the result is certain, and
// fails with a place and a hint where it is not. Time and memory are bounded by the Max constants.
package syntax
