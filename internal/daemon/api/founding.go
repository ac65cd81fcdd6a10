package api

import (
	"cmp"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/control"
)

// mayFound returns why this host must not create a cluster. It asks the network last, since other hosts take that as
// the word that it will.
func (h *HostServer) mayFound() error {
	if err := h.Cluster.Joiner.MayFound(); err != nil {
		return err
	}
	return h.CheckNoOtherOwner()
}

// firstTokenUse limits the token of [HostServer.Init] to the hosts that complete the cluster. Each of them gets the key of
// the CA, and the token stays in shell histories and logs.
func (h *HostServer) firstTokenUse(f control.Founding) cluster.Use {
	missing := 2
	if hasThirdVote := h.File().Witness.URL != "" || h.Cluster.Status().PairMode() != ""; hasThirdVote {
		missing = 1
	}
	return cluster.Use{TTL: time.Hour, Uses: cmp.Or(f.Uses, missing)}
}
