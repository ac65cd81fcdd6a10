package peerport

import (
	"net"
	"testing"
)

func TestToSendAndToReceiveAllocatesNothing(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	called, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer called.Close()
	accepted, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer accepted.Close()
	here, there, b := asRawConn(called), asRawConn(accepted), make([]byte, 100)
	if n := testing.AllocsPerRun(100, func() {
		if n, err := here.Write(b); n != len(b) || err != nil {
			t.Errorf("sends %d bytes: %v", n, err)
		}
		if n, err := there.Read(b); n != len(b) || err != nil {
			t.Errorf("receives %d bytes: %v", n, err)
		}
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
