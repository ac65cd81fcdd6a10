package witness

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
)

const (
	id   raft.ServerID = "store-1"
	self raft.ServerID = "a"
)

// follower is a real follower of hashicorp/raft without a configuration.
func follower(t *testing.T) (call func(*raft.AppendEntriesRequest) raft.AppendEntriesResponse) {
	c := raft.DefaultConfig()
	c.LocalID, c.Logger = "follower", hclog.NewNullLogger()
	log := raft.NewInmemStore()
	address, wire := raft.NewInmemTransport("")
	r, err := raft.NewRaft(c, cluster.NewMachine(nil), log, log, raft.NewInmemSnapshotStore(), wire)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Shutdown().Error() })
	_, caller := raft.NewInmemTransportWithTimeout("", time.Minute)
	caller.Connect(address, wire)
	return func(args *raft.AppendEntriesRequest) (resp raft.AppendEntriesResponse) {
		if err := caller.AppendEntries("follower", address, args, &resp); err != nil {
			t.Fatal(err)
		}
		return resp
	}
}

// The witness must answer a leader as any follower does. The leaders of this test have logs that differ
// in their last entries, as after elections.
func TestTheWitnessAnswersLeadersAsAFollowerOfRaftDoes(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 20 {
		want, o := follower(t), new(object)
		var log []raft.Log
		for term := uint64(1); term < 12; term++ {
			log = slices.Clone(log[:max(0, len(log)-rng.IntN(4))])
			for range rng.IntN(5) {
				log = append(log, raft.Log{Index: uint64(len(log)) + 1, Term: term, Type: raft.LogNoop})
			}
			for range 4 {
				from := rng.IntN(len(log) + 1)
				args := &raft.AppendEntriesRequest{
					ProtocolVersion: 3, ID: []byte("x"), Addr: []byte("x"),
					Term:         term,
					PrevLogEntry: uint64(from),
				}
				if from > 0 {
					args.PrevLogTerm = log[from-1].Term
				}
				for i := from; i < from+rng.IntN(len(log)-from+1); i++ {
					args.Entries = append(args.Entries, &log[i])
				}
				got := o.matches(args.PrevLogEntry, args.PrevLogTerm)
				if got {
					o.adoptTerm(term)
					o.append(args.Entries)
				}
				last, _ := o.last()
				if a := want(args); a.Success != got || len(args.Entries) > 0 && got && lastAfter(want, term) != last {
					t.Fatalf("term %d, entries after %d: got %t and last entry %d, want %t and %d", term, from, got, last, a.Success, a.LastLog)
				}
			}
		}
	}
}

// lastAfter returns the last entry of a follower: no follower has an entry far behind.
func lastAfter(call func(*raft.AppendEntriesRequest) raft.AppendEntriesResponse, term uint64) uint64 {
	return call(&raft.AppendEntriesRequest{
		ProtocolVersion: 3, ID: []byte("x"), Addr: []byte("x"), Term: term,
		PrevLogEntry: 1 << 40, PrevLogTerm: 1,
	}).LastLog
}

func command(t *testing.T, index uint64, c cluster.Command) *raft.Log {
	t.Helper()
	data, err := json.Marshal(c)
	if err != nil {
		t.Fatal(err)
	}
	return &raft.Log{Index: index, Term: 1, Type: raft.LogCommand, Data: data}
}

func TestTheSnapshotOfTheWitnessIsThatOfAMember(t *testing.T) {
	o, m := new(object), cluster.NewMachine(nil)
	configuration := raft.Configuration{Servers: []raft.Server{{ID: self, Address: "10.0.0.1:1"}, {ID: id, Address: Address}}}
	for i := uint64(1); i <= 100; i++ {
		e := command(t, i, cluster.Command{Member: &cluster.Member{ID: fmt.Sprint(i % 7), Name: fmt.Sprint("vm", i)}})
		if i == 20 {
			e = &raft.Log{Index: i, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(configuration)}
		} else if i <= 90 {
			m.Apply(e)
		}
		o.append([]*raft.Log{e})
		o.compact(min(i, 90))
	}
	o.compact(90)
	if len(o.Entries) > maxEntries {
		t.Errorf("%d entries are left", len(o.Entries))
	}
	all, err := cluster.Fold(o.Snapshot.State, o.Entries[:90-o.Snapshot.Index])
	if want, _ := json.Marshal(m.State()); err != nil || string(all) != string(want) {
		t.Errorf("got %s (%v)\nwant %s", all, err, want)
	}
	if index, _ := o.last(); index != 100 || !o.matches(100, 1) || !o.matches(5, 1) || o.matches(101, 1) {
		t.Errorf("the log ends with %d", index)
	}
	if !o.hasMember(self) || o.hasMember("b") {
		t.Error("the configuration is lost")
	}
}

func TestOnlyTheOwnObjectCanBeRead(t *testing.T) {
	key := NewKey()
	sealed, err := (&object{Count: 7}).seal(id, key)
	if err != nil {
		t.Fatal(err)
	}
	if o, err := unseal(sealed, id, key); err != nil || o.Count != 7 {
		t.Errorf("got %v, %v", o, err)
	}
	again, _ := (&object{Count: 7}).seal(id, key)
	if slices.Equal(sealed, again) {
		t.Error("two versions have the same content: a store may take one for the other")
	}
	changed := slices.Clone(sealed)
	changed[len(changed)-1]++
	for name, err := range map[string]error{
		"another key": second(unseal(sealed, id, NewKey())), "another witness": second(unseal(sealed, "store-2", key)),
		"a changed byte": second(unseal(changed, id, key)), "nothing": second(unseal(nil, id, key)),
	} {
		if err == nil {
			t.Errorf("%s: the object can be read", name)
		}
	}
}

func second(_ *object, err error) error { return err }

// A leader needs a majority. Else there could be two in one term, and a host that has heard both follows neither.
func TestTheWitnessStandsOnlyWhereItsVoteAndThatOfTheHostAreAMajority(t *testing.T) {
	voter, nonvoter := raft.Voter, raft.Nonvoter
	for _, c := range []struct {
		host, other, witness raft.ServerSuffrage
		want                 bool
	}{
		{voter, voter, voter, true},
		{nonvoter, voter, voter, false}, // the host was removed and has joined again
		{nonvoter, voter, nonvoter, false},
		{voter, voter, nonvoter, false},
		{voter, nonvoter, nonvoter, true},
	} {
		o := &object{Snapshot: snapshot{Configuration: raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{
			{ID: "a", Suffrage: c.host}, {ID: "b", Suffrage: c.other}, {ID: "store-1", Suffrage: c.witness},
		}})}}
		if got := o.isQuorum("store-1", "a"); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
	if new(object).isQuorum("store-1", "a") {
		t.Error("an empty log elects")
	}
}
