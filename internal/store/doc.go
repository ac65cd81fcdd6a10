// Package store is a client for object stores that all members of a cluster can
// reach: Azure Blob Storage, Amazon S3 and S3-compatible servers. Each object
// is a [Register] with compare-and-swap semantics: a writer names the version
// that it replaces, and only one of several concurrent writers wins.
//
// Not every store implements conditional writes correctly, so [Store.Try] tests
// them. The package treats the content as opaque. Package storetest provides an
// in-memory register and the contract test for all registers.
//
// All functions are safe for concurrent use. Those with a context may block
// until it is done.
package store
