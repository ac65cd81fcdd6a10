package witness

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/store"
)

// This file begins and ends the life of a witness's object. The object has the witness's votes, so it is created
// exactly once, on an operator's command or with a new group. A member that created a missing object by itself could
// give the witness a second vote in a term.

// Create creates a new witness's object. Objects are never created implicitly:
// a member that finds none treats the witness as lost.
func Create(ctx context.Context, r store.Register, id raft.ServerID, key []byte) error {
	return create(ctx, r, id, key, &object{Count: 1})
}

// CreateFounder is like [Create] for a witness that is one of a log's initial
// voters. The object gets the term and the first entry that
// [raft.BootstrapCluster] gives the others.
func CreateFounder(ctx context.Context, r store.Register, id raft.ServerID, key []byte, founders raft.Configuration) error {
	first := raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(founders)}
	return create(ctx, r, id, key, &object{Count: 1, Term: 1, Entries: []raft.Log{first}})
}

// create writes the first version of an object. It fails if there is one already.
func create(ctx context.Context, r store.Register, id raft.ServerID, key []byte, o *object) error {
	sealed, err := o.seal(id, key)
	if err != nil {
		return err
	}
	_, err = r.Swap(ctx, "", sealed)
	return err
}

// Check returns an error if this host cannot read a witness's object.
func Check(ctx context.Context, r store.Register, id raft.ServerID, key []byte) error {
	sealed, _, err := r.Read(ctx, "")
	if errors.Is(err, store.ErrNone) {
		return hint.New("the object that another host has just made is not there", "the hosts must reach the same store, and not two copies that are replicated")
	}
	if err != nil {
		return fmt.Errorf("read the object: %w", err)
	}
	_, err = unseal(sealed, id, key)
	return err
}

// Empty overwrites a removed witness's object with a tombstone, which no host can decrypt and so none can use as a
// voter.
func Empty(ctx context.Context, r store.Register) error {
	_, version, err := r.Read(ctx, "")
	if errors.Is(err, store.ErrNone) {
		return nil
	}
	if err != nil {
		return err
	}
	_, err = r.Swap(ctx, version, []byte("The witness of a vipd cluster was here. It was removed: delete this object.\n"))
	return err
}
