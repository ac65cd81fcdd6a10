// Package storetest provides an in-memory register for tests and simulations,
// and the contract test that every [store.Register] must pass.
//
// All functions are safe for concurrent use. None blocks.
package storetest
