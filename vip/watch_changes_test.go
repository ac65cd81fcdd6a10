package vip

import (
	"io"
	"net/netip"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"
)

// lossy is a socket on which each Read ends as given.
type lossy struct {
	changed <-chan struct{}
	answers []error
	told    []bool // before each Read
}

func (l *lossy) Read([]byte) (int, error) {
	l.told = append(l.told, len(l.changed) > 0)
	for len(l.changed) > 0 {
		<-l.changed
	}
	return 0, l.answers[len(l.told)-1]
}

// TestLostMessagesCountAsAChange simulates a kernel that reports more changes than it can queue for
// a slow reader.
func TestLostMessagesCountAsAChange(t *testing.T) {
	changes := NewChanges()
	socket := &lossy{changed: changes.changed, answers: []error{nil, unix.ENOBUFS, nil, io.EOF}}
	noteAll(socket, changes)
	want := []bool{false, false, true, false}
	if diff := cmp.Diff(want, socket.told); diff != "" {
		t.Errorf("told (-want +got):\n%s", diff)
	}
}

func FuzzNoteEach(f *testing.F) {
	f.Add(uint16(unix.RTM_NEWLINK), []byte{})
	f.Add(uint16(unix.RTM_DELLINK), []byte{0, 0, 1, 0, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0})
	f.Add(uint16(unix.RTM_NEWADDR), []byte{2, 32, 0, 0, 1, 0, 0, 0, 8, 0, 2, 0, 192, 0, 2, 100})
	f.Fuzz(func(t *testing.T, kind uint16, data []byte) {
		changes := NewChanges()
		noteEach([]syscall.NetlinkMessage{{Header: syscall.NlMsghdr{Type: kind}, Data: data}}, changes)
		if len(changes.changed) == 0 {
			t.Error("a change is not told")
		}
	})
}

func TestSharedChangesReachAll(t *testing.T) {
	all, one := NewChanges(), NewChanges()
	stop := all.Share(one, NewBinder(testConfig(float4)))
	if _, unknown := one.take(); !unknown {
		t.Error("at first not everything counts as changed")
	}
	<-one.Told()
	all.note(7, true)
	<-one.Told()
	all.noteAddress(netip.MustParseAddr("192.0.2.99"))
	if len(one.changed) > 0 {
		t.Error("told of an address that is none of its own")
	}
	all.noteAddress(netip.MustParseAddr(float4))
	<-one.Told()
	all.noteAddress(netip.Addr{})
	<-one.Told()
	if links, unknown := one.take(); !links[7] || unknown {
		t.Errorf("links %v have changed, unknown: %v", links, unknown)
	}
	stop()
	all.note(8, false)
	if links, _ := one.take(); len(links) > 0 {
		t.Errorf("links %v have changed after the end", links)
	}
}
