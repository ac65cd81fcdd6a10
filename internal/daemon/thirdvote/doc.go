// Package thirdvote gives two hosts their third vote: the witness in an object store or the pair that the file names, and
// otherwise the default pair.
package thirdvote
