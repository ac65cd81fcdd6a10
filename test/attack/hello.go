package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"time"
)

// The types of the TLS records and handshake messages that this package writes itself (RFC 8446
// §5.1, §4).
const (
	recordHandshake   = 22
	recordApplication = 23
	messageHello      = 1
	messageKeyUpdate  = 24
)

// clientHello returns the first records of a client with this configuration.
func clientHello(cfg *tls.Config) []byte {
	var r recorder
	_ = tls.Client(&r, cfg).HandshakeContext(context.Background()) // there is no server, so the handshake fails
	return r.Bytes()
}

// recorder is a connection without another side. It keeps everything written.
type recorder struct {
	net.Conn
	bytes.Buffer
}

func (r *recorder) Read([]byte) (int, error)         { return 0, io.EOF }
func (r *recorder) Write(b []byte) (int, error)      { return r.Buffer.Write(b) }
func (r *recorder) Close() error                     { return nil }
func (r *recorder) SetDeadline(time.Time) error      { return nil }
func (r *recorder) SetWriteDeadline(time.Time) error { return nil }

// record returns a TLS record.
func record(kind byte, body []byte) []byte {
	return append([]byte{kind, 3, 3, byte(len(body) >> 8), byte(len(body))}, body...)
}

// hugeHello sends a client hello of almost the greatest length, with a list of protocols of nearly
// 64 KiB.
func hugeHello() speech {
	cfg := joiner()
	for range 248 { // this leaves 2 KiB for the rest of the hello
		cfg.NextProtos = append(cfg.NextProtos, strings.Repeat("x", 255))
	}
	return say(string(clientHello(cfg)))
}

// claimedHello sends a client hello that claims to be 16 MiB long, and goes on as long as the
// daemon reads.
func claimedHello(_ context.Context, c net.Conn) {
	if _, err := c.Write(record(recordHandshake, []byte{messageHello, 0xff, 0xff, 0xff})); err != nil {
		return
	}
	forever(c, string(record(recordHandshake, make([]byte, 16<<10))))
}

// bytewiseHello sends a client hello in records of one byte each.
func bytewiseHello() speech {
	var all []byte
	hello := clientHello(joiner())
	for _, b := range hello[5:] {
		all = append(all, record(recordHandshake, []byte{b})...)
	}
	return say(string(all))
}

// cutHello sends the start of a client hello, one byte longer on every second connection. Every
// second connection is closed at once, the others stay open.
func cutHello() speech {
	hello := clientHello(joiner())
	var turn atomic.Uint64
	return func(ctx context.Context, c net.Conn) {
		n := turn.Add(1)
		_, err := c.Write(hello[:(n/2)%uint64(len(hello))])
		if err == nil && n%2 == 0 {
			silence(ctx, c)
		}
	}
}
