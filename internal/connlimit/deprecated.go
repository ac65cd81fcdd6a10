package connlimit

import "net"

// This file keeps the names of release 0.1.0 that have since moved or changed.

// Take is the earlier name of [Limiter.Add].
//
// Deprecated: Use [Limiter.Add].
func (l *Limiter[K]) Take(c net.Conn, client K) *Conn[K] { return l.Add(c, client) }

// Taken is the earlier name of [Limiter.Open].
//
// Deprecated: Use [Limiter.Open].
func (l *Limiter[K]) Taken() int { return l.Open() }

// Leave is the earlier name of [Conn.Exempt].
//
// Deprecated: Use [Conn.Exempt].
func (c *Conn[K]) Leave() { c.Exempt() }

// OnEnd is the earlier name of [Conn.OnClose].
//
// Deprecated: Use [Conn.OnClose].
func (c *Conn[K]) OnEnd(f func()) { c.OnClose(f) }
