package group

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// stalledMachine applies nothing until it is released.
type stalledMachine struct {
	raft.FSM
	released chan struct{}
}

func (m stalledMachine) Apply(*raft.Log) any { <-m.released; return nil }

// TestOutcomeEndsForFuturesThatRaftAbandons leaves committed entries in the state machine's queue at shutdown.
func TestOutcomeEndsForFuturesThatRaftAbandons(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, store, machine := raft.DefaultConfig(), raft.NewInmemStore(), stalledMachine{released: make(chan struct{})}
		c.LocalID, c.LogOutput = "a", io.Discard
		address, wire := raft.NewInmemTransport("")
		r, err := raft.NewRaft(c, machine, store, store, raft.NewInmemSnapshotStore(), wire)
		if err != nil {
			t.Fatal(err)
		}
		if err := r.BootstrapCluster(raft.Configuration{Servers: []raft.Server{{ID: "a", Address: address}}}).Error(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		ended := make(chan struct{})
		var results []<-chan error
		for range 50 {
			results = append(results, outcome(r.Apply(nil, 0), ended))
			synctest.Wait()
		}
		shutdown := r.Shutdown()
		close(machine.released)
		if err := shutdown.Error(); err != nil {
			t.Fatal(err)
		}
		close(ended)
		if err := <-results[len(results)-1]; !errors.Is(err, raft.ErrRaftShutdown) {
			t.Errorf("the last entry: %v", err)
		}
	})
}
