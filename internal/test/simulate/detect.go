package simulate

import (
	"context"
	"fmt"

	"github.com/vipd/vipd/control"
)

// withDetectChanges adds changes of detect to a profile. They need all hosts for a while, so its faults become rarer.
func withDetectChanges(p Profile) Profile {
	p.Weight["change detect"], p.Every, p.Faults = 8, 3, 150
	return p
}

// changeDetect runs `vipd detect`. The world's detect is the longest value, so its time limits hold throughout.
func changeDetect(n *nemesis) {
	d := n.anyAlive()
	if d == nil {
		return
	}
	detect := n.detect >> (3 * n.rng.below(2))
	n.command(d, fmt.Sprint("detect ", detect), func(ctx context.Context) error {
		return d.operators.(control.Tuner).SetDetect(ctx, control.Detect{Detect: control.Millis(detect)})
	}, func(error) {})
}
