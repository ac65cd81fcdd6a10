package simulate

import (
	"context"

	"github.com/vipd/vipd/internal/control"
)

// drill begins a drill, which is refused unless all members are healthy. Other faults then come in the
// middle of it.
func (n *nemesis) drill() {
	d, kinds := n.anyAlive(), control.DrillKinds()
	order := control.DrillOrder{Kind: kinds[n.rng.below(len(kinds))], Back: n.rng.in(2)}
	if d == nil {
		return
	}
	n.command(d, "drill "+order.Kind, func(ctx context.Context) error {
		_, err := d.operators.Drill(ctx, order)
		return err
	}, func(err error) {
		if err == nil {
			n.totals.Drills++
		}
	})
}
