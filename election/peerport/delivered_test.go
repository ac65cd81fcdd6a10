package peerport

import (
	"io"
	"net"
	"testing"
	"time"
)

func TestDeliveredSaysWhetherThePeersKernelHasAllData(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	plain, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer plain.Close()
	tcp := asRawConn(plain).(*rawConn)
	conn := &authenticatedConn{Conn: tcp, tcp: tcp}
	for err == nil { // until the peer's window is full
		conn.SetWriteDeadline(time.Now().Add(time.Second / 2))
		_, err = conn.Write(make([]byte, 1<<20))
	}
	if conn.Delivered() {
		t.Error("data that waits in the send queue counts as delivered")
	}
	peer, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer peer.Close()
	go io.Copy(io.Discard, peer)
	for end := time.Now().Add(time.Minute); !conn.Delivered(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("data that the peer has read does not count as delivered")
		}
	}
	if conn.Close(); conn.Delivered() || new(authenticatedConn).Delivered() {
		t.Error("a connection without a socket vouches for its data")
	}
}
