package peerport

import (
	"errors"
	"testing"
	"time"

	"github.com/vipd/vipd/election/trust"
)

func TestAHostReachesItselfWithoutTheNetwork(t *testing.T) {
	lane := &Lane{Port: &Port{}, group: "web", members: newQueue(nil)}
	here, err := lane.Inside("vm1")
	if err != nil {
		t.Fatal(err)
	}
	there, err := lane.Members().Accept()
	if err != nil {
		t.Fatal(err)
	}
	if got, want := PeerOf(there), (trust.Peer{ID: "vm1", Protocol: trust.Members, Group: "web"}); got.ID != want.ID ||
		got.Protocol != want.Protocol || got.Group != want.Group || got.Joins {
		t.Errorf("called by %+v", got)
	}
	go here.Write([]byte("question"))
	if n, err := there.Read(make([]byte, 10)); n != 8 || err != nil {
		t.Errorf("read %d bytes, %v", n, err)
	}
	lane.Mute(time.Minute)
	if _, err := lane.Inside("vm1"); !errors.Is(err, errMute) {
		t.Errorf("a silent host reaches itself: %v", err)
	}
}
