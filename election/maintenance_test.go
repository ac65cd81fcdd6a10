package election

import (
	"errors"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
)

func TestAppointmentThatWasCancelledDoesNotReturnInAReplay(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 1, defaultDetect)
		h := hosts[0]
		planned := cluster.Appointment{At: time.Now(), Node: "vm2"}
		if err := h.node.Orders.Appoint(t.Context(), planned); err != nil || h.node.Orders.Appointment().Node != "vm2" {
			t.Fatalf("got %+v, %v", h.node.Orders.Appointment(), err)
		}
		if err := errors.Join(h.node.group.Raft.Snapshot().Error(), h.node.Orders.Appoint(t.Context(), cluster.Appointment{}), h.halt()); err != nil {
			t.Fatal(err)
		}
		h.drive.slow(20 * time.Millisecond)
		h.start()
		await(t, "it leads", h.node.Leading)
		if a := h.node.Orders.Appointment(); !a.At.IsZero() {
			t.Errorf("the leader would carry out %+v", a)
		}
		haltAll(t, hosts)
	})
}
