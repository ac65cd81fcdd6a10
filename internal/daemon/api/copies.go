package api

import (
	"context"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/hint"
)

// serviceCopy is a host on which a stopped service may still run.
type serviceCopy struct {
	dirty.Suspect
	byHand bool // the host is unmanaged, so vipd will not stop it
}

// pending reports whether the host will say more without an operator's help.
func (c serviceCopy) pending() bool {
	return (c.Finding == dirty.Stopping && !c.byHand) || c.Finding == dirty.Unverified
}

type serviceCopies []serviceCopy

// findCopies asks all hosts. A probe counts only if it began after since.
func (g *GroupServer) findCopies(ctx context.Context, since time.Time) (found serviceCopies, err error) {
	hosts, err := g.Service.Dirty.Running(ctx, since)
	for _, h := range hosts {
		found = append(found, serviceCopy{h, h.Finding == dirty.Stopping && g.Service.RunsByHand(ctx, h.ID)})
	}
	return found, err
}

// awaited says what the pending hosts have yet to do.
func (all serviceCopies) awaited() string {
	var steps []string
	for _, c := range all {
		switch {
		case c.Finding == dirty.Unverified:
			steps = append(steps, c.Name+" to verify that the service does not run there")
		case c.pending():
			steps = append(steps, c.Name+" to stop the service")
		}
	}
	return strings.Join(steps, ", and for ")
}

// refusal returns an error that names the hosts after its first words.
func (all serviceCopies) refusal(words string) error {
	var places []string
	advice := "see `vipd status`"
	for _, c := range all {
		switch {
		case c.byHand:
			places = append(places, c.Name+", which is unmanaged")
			advice = diag.StopUnmanaged(c.Name)
		case c.Finding == dirty.Unmanaged:
			places = append(places, c.Name+", which is unmanaged and does not answer")
			advice = "start vipd on " + c.Name + "; or make sure that nothing of the service runs there, and run `vipd confirm-stopped " + c.Name + "`"
		case c.Failure != "":
			places = append(places, c.Name+", where "+c.Failure)
		default:
			places = append(places, c.Name)
		}
	}
	return hint.New(words+strings.Join(places, ", and on "), advice+"; then repeat this command")
}
