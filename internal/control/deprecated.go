package control

// Aliases for names from release 0.1.0 that have since moved or changed.

// Fence is the earlier name of [Gate].
//
// Deprecated: Use [Gate].
type Fence = Gate

// Release is the earlier name of [Socket.Unlock].
//
// Deprecated: Use [Socket.Unlock].
func (s *Socket) Release() error { return s.Unlock() }
