// Package testkit is for the tests of all packages: it waits for conditions, and makes and reads
// files.
package testkit
