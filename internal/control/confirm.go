package control

import (
	"context"
	"net/http"
)

// StopConfirmer is a [Daemon] that runs OCF resources.
type StopConfirmer interface {
	// ConfirmStopped takes the operator's word that the resources whose stop has failed on a member do not run. It
	// does nothing if there are none. If the member's daemon runs, only that daemon accepts it.
	ConfirmStopped(context.Context, Target) error
}

// ConfirmStopped implements [StopConfirmer].
func (c *Client) ConfirmStopped(ctx context.Context, t Target) error {
	_, err := exchange[done](ctx, c, http.MethodPost, "confirm-stopped", t)
	return err
}
