package peerport

import (
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestConnectionsEndWithThePeersProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(Config{Listener: newQueue(nil)})
		defer p.Close()
		welcomed := func(address, process string) net.Conn {
			here, _ := net.Pipe()
			p.returns.watch(address, process, p.track(here, func() {}))
			synctest.Wait()
			return here
		}
		isOpen := func(c net.Conn) bool { return c.SetDeadline(time.Time{}) == nil }
		returned := p.NextReturn()
		hasReturned := func() bool {
			select {
			case <-returned:
				return true
			default:
				return false
			}
		}
		first, second, other := welcomed("vm2", "1"), welcomed("vm2", "1"), welcomed("vm3", "3")
		if !isOpen(first) || hasReturned() {
			t.Error("the same process counts as a new one")
		}
		if next := welcomed("vm2", "2"); isOpen(first) || isOpen(second) || !isOpen(other) || !isOpen(next) || !hasReturned() {
			t.Errorf("open: %v, %v, %v and %v; returned: %v", isOpen(first), isOpen(second), isOpen(other), isOpen(next), hasReturned())
		}
	})
}
