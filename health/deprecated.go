package health

import "github.com/vipd/vipd/internal/program"

// Aliases for names from release 0.1.0 that have since moved or changed.

// Program is the earlier name of [Process].
//
// Deprecated: Use [Process].
type Program = Process

// User is the earlier name of [program.User].
//
// Deprecated: Use [program.User].
type User = program.User
