package netstate

import (
	"net"
	"os"
	"slices"
	"testing"
)

func TestOpenInFindsOnlyTheSocketsOfItsProcesses(t *testing.T) {
	server, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	all, err := Listeners()
	if err != nil {
		t.Fatal(err)
	}
	foreign := Listener{Inode: 1}
	own, err := OpenIn([]uint32{uint32(os.Getpid())}, append(all, foreign))
	isServer := func(l Listener) bool { return l.String() == server.Addr().String() }
	if err != nil || !slices.ContainsFunc(own, isServer) || slices.Contains(own, foreign) {
		t.Errorf("%v, %v", own, err)
	}
}
