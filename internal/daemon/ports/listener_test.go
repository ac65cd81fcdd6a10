package ports

import (
	"errors"
	"net"
	"testing"

	"github.com/vipd/vipd/test/testkit"
)

func TestListenerLeavesConnectionsInTheQueueDuringAPause(t *testing.T) {
	at, tcp := occupy(t)
	l, accepted := &Listener{TCPListener: tcp}, make(chan net.Conn, 1)
	accept := func() { conn, _ := l.Accept(); accepted <- conn }
	go accept()
	testkit.Eventually(t, "Accept waits", l.IsServing)
	resume := l.Pause()
	testkit.Eventually(t, "Accept has paused", func() bool { return !l.IsServing() })
	client, err := net.DialTCP("tcp", nil, net.TCPAddrFromAddrPort(at))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	resume()
	conn := <-accepted
	if conn == nil || !l.IsServing() {
		t.Fatal("the connection is lost, or does not count")
	}
	if first, second := conn.Close(), conn.Close(); first != nil || second == nil || l.serving.Load() != 0 {
		t.Errorf("%d connections count after two closes: %v, %v", l.serving.Load(), first, second)
	}
	_ = l.Close()
	if _, err := l.Accept(); !errors.Is(err, net.ErrClosed) || l.IsServing() {
		t.Errorf("after Close: %v", err)
	}
}
