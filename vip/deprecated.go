package vip

// This file keeps the names of release 0.1.0 that have since moved or changed.

// Fence is the earlier name of [Gate].
//
// Deprecated: Use [Gate].
type Fence = Gate

// Release is the earlier name of [Binder.Unbind].
//
// Deprecated: Use [Binder.Unbind].
func (b *Binder) Release() error { return b.Unbind() }
