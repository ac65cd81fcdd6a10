package control_test

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/control/controltest"
)

// listen claims a socket in a temporary directory and listens on the socket.
func listen(t *testing.T) (net.Listener, string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "vipd.sock")
	socket, err := control.Claim(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = socket.Unlock() })
	l, err := socket.Listen(zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	return l, path
}

// serve serves d until the test ends, and returns a client of d.
func serve(t *testing.T, d control.Daemon, log *zap.Logger) *control.Client {
	t.Helper()
	l, path := listen(t)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- control.Serve(ctx, l, d, log) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("Serve: %v", err)
		}
	})
	return control.NewClient(path, "vipd")
}

// The socket must carry each call, answer and error unchanged. test/simulate checks the contract against the real daemon.
func TestSocketCarriesEveryCall(t *testing.T) {
	keepsItsPromises(t)
	keepsItsPromisesToKeepStill(t)
	keepsItsPromisesOfTokens(t)
	keepsItsPromisesToLog(t)
	keepsItsPromisesOfAWitness(t)
}

// token is the first token in each model. Init makes this token.
const token = "vipd1.model1"

func keepsItsPromises(t *testing.T) {
	t.Helper()
	ctx := t.Context()
	cluster := controltest.NewCluster("vm1", "vm2", "vm3")
	vm1, vm2, vm3 := serve(t, cluster.Host("vm1"), zap.NewNop()), serve(t, cluster.Host("vm2"), zap.NewNop()), serve(t, cluster.Host("vm3"), zap.NewNop())

	founded := control.Formed{
		Cluster: controltest.ClusterID, Node: "vm1", JoinCommand: "vipd join 10.11.12.4 --token vipd1.model1",
		TokenUse: control.TokenUse{TTL: control.Millis(time.Hour), Uses: 2},
	}
	got, err := vm1.Init(ctx, control.Founding{})
	same(t, "init", founded, got, err)
	founded.Already, founded.JoinCommand = true, "vipd join 10.11.12.4 --token vipd1.model2"
	got, err = vm1.Init(ctx, control.Founding{})
	same(t, "init again", founded, got, err)

	_, err = vm2.Join(ctx, "10.11.12.6", token)
	refused(t, "join a host that is no member", err, control.CodeFailed)
	joined := control.Joined{Cluster: controltest.ClusterID, Leader: "vm1", Members: []string{"vm1", "vm2"}, Waiting: true}
	j, err := vm2.Join(ctx, "10.11.12.4", token)
	same(t, "join", joined, j, err)
	j, err = vm2.Join(ctx, "10.11.12.4:7600", token)
	joined.Already = true
	same(t, "join again, without a vote", joined, j, err)
	_, err = vm1.Transfer(ctx, control.Transfer{Node: "vm2"})
	refused(t, "transfer to a member without a vote", err, control.CodeFailed)
	joined = control.Joined{Cluster: controltest.ClusterID, Leader: "vm1", Members: []string{"vm1", "vm2", "vm3"}}
	j, err = vm3.Join(ctx, "10.11.12.5", token)
	same(t, "join by way of a follower", joined, j, err)
	joined.Already = true
	j, err = vm2.Join(ctx, "10.11.12.4:7600", token)
	same(t, "join again", joined, j, err)

	m, err := vm3.Transfer(ctx, control.Transfer{Node: "vm2"})
	same(t, "transfer", control.Moved{From: "vm1", To: "vm2", Term: 2, Took: m.Took}, m, err)
	m, err = vm3.Transfer(ctx, control.Transfer{Node: "vm2"})
	same(t, "transfer to the holder", control.Moved{From: "vm2", To: "vm2", Term: 2, Took: m.Took}, m, err)
	m, err = vm3.Transfer(ctx, control.Transfer{})
	same(t, "transfer to anybody", control.Moved{From: "vm2", To: "vm1", Term: 3, Took: m.Took}, m, err)
	_, err = vm3.Transfer(ctx, control.Transfer{Node: "vm9"})
	refused(t, "transfer to an outsider", err, control.CodeUsage)

	refused(t, "remove an outsider", vm1.Remove(ctx, control.Removal{Node: "vm9"}), control.CodeUsage)
	refused(t, "remove the holder", vm2.Remove(ctx, control.Removal{Node: "vm1"}), control.CodeFailed)
	done(t, "remove the third voter", vm1.Remove(ctx, control.Removal{Node: "vm3"}))
	done(t, "leave", vm1.Leave(ctx, control.Leaving{TwoVoters: true}))
	done(t, "leave again", vm1.Leave(ctx, control.Leaving{}))

	s, err := vm2.Status(ctx)
	done(t, "status", err)
	if s.Holder == nil || s.Holder.Name != "vm2" || len(s.Cluster.Members) != 1 {
		t.Errorf("at the end: holder %v, members %v; want vm2 alone", s.Holder, s.Cluster.Members)
	}

	_, err = vm2.Simulate(ctx, control.Suppose{Lose: []string{"vm9"}})
	refused(t, "simulate the loss of an outsider", err, control.CodeUsage)
	f, err := vm2.Simulate(ctx, control.Suppose{Lose: []string{"vm2"}})
	same(t, "simulate the loss of the last member", control.Forecast{
		Before: "vm2", Why: "0 of 1 voters would be left, and 1 are needed",
		Members: []control.ForecastMember{{Name: "vm2", Priority: 100, Why: "unreachable for more than 500ms"}},
	}, f, err)

	cluster.Cut()
	_, err = vm2.Transfer(ctx, control.Transfer{})
	refused(t, "transfer without a leader", err, control.CodeNoLeader)
	_, err = vm3.Join(ctx, "10.11.12.5", token)
	refused(t, "join without a leader", err, control.CodeNoLeader)
	_, err = vm2.Simulate(ctx, control.Suppose{})
	refused(t, "simulate without a leader", err, control.CodeNoLeader)
	refused(t, "remove without a leader", vm2.Remove(ctx, control.Removal{Node: "vm2"}), control.CodeNoLeader)

	ended, end := context.WithCancel(ctx)
	end()
	if err := vm2.Leave(ended, control.Leaving{}); !errors.Is(err, context.Canceled) {
		t.Errorf("leave after its context ended: %v, want %v", err, context.Canceled)
	}
}

// keepsItsPromisesToLog tests LogLevel and SetLogLevel.
func keepsItsPromisesToLog(t *testing.T) {
	t.Helper()
	vm1 := serve(t, controltest.NewCluster("vm1").Host("vm1"), zap.NewNop())
	l, err := vm1.LogLevel(t.Context())
	same(t, "the level", control.LogLevel{Level: "info"}, l, err)
	done(t, "another level", vm1.SetLogLevel(t.Context(), control.LogLevel{Level: "debug"}))
	l, err = vm1.LogLevel(t.Context())
	same(t, "the level after that", control.LogLevel{Level: "debug"}, l, err)
}

// keepsItsPromisesToKeepStill tests Pause and Freeze.
func keepsItsPromisesToKeepStill(t *testing.T) {
	t.Helper()
	ctx := t.Context()
	cluster := controltest.NewCluster("vm1", "vm2", "vm3")
	vm1, vm2, vm3 := serve(t, cluster.Host("vm1"), zap.NewNop()), serve(t, cluster.Host("vm2"), zap.NewNop()), serve(t, cluster.Host("vm3"), zap.NewNop())
	refused(t, "freeze without a cluster", vm1.Freeze(ctx), control.CodeFailed)
	done(t, "pause without a cluster", vm2.Pause(ctx, control.Target{}))
	_, err := vm1.Init(ctx, control.Founding{})
	done(t, "init", err)
	_, err = vm2.Join(ctx, "10.11.12.4", token)
	done(t, "join", err)
	_, err = vm3.Join(ctx, "10.11.12.4", token)
	done(t, "join", err)
	done(t, "pause a third one for the rest of the test", vm3.Pause(ctx, control.Target{}))

	_, err = vm1.Transfer(ctx, control.Transfer{Node: "vm2"})
	refused(t, "transfer to a paused member", err, control.CodeFailed)
	_, err = vm1.Transfer(ctx, control.Transfer{})
	refused(t, "transfer while all others are paused", err, control.CodeFailed)
	done(t, "pause the holder, which nobody can relieve", vm1.Pause(ctx, control.Target{}))
	still(t, vm1, "vm1", true, nil)
	done(t, "resume", vm2.Resume(ctx, control.Target{}))
	still(t, vm1, "vm2", true, nil)
	done(t, "pause again, from another host", vm2.Pause(ctx, control.Target{Node: "vm1"}))
	done(t, "resume from another host", vm2.Resume(ctx, control.Target{Node: "vm1"}))
	refused(t, "pause nobody", vm2.Pause(ctx, control.Target{Node: "vm9"}), control.CodeUsage)
	done(t, "resume again", vm1.Resume(ctx, control.Target{}))
	still(t, vm1, "vm2", false, nil)

	done(t, "thaw what is not frozen", vm1.Thaw(ctx))
	done(t, "freeze", vm1.Freeze(ctx))
	done(t, "freeze again", vm2.Freeze(ctx))
	still(t, vm1, "vm2", false, &control.Frozen{By: "vm1", Time: controltest.Now()})
	_, err = vm1.Transfer(ctx, control.Transfer{Node: "vm1"})
	refused(t, "transfer while frozen", err, control.CodeFailed)
	done(t, "thaw", vm2.Thaw(ctx))
	m, err := vm1.Transfer(ctx, control.Transfer{Node: "vm1", Hasty: true})
	same(t, "transfer after that", control.Moved{From: "vm2", To: "vm1", Term: 3, Took: m.Took}, m, err)
	still(t, vm1, "vm1", false, nil)

	cluster.Cut()
	refused(t, "freeze without a leader", vm1.Freeze(ctx), control.CodeNoLeader)
	refused(t, "thaw without a leader", vm1.Thaw(ctx), control.CodeNoLeader)
	done(t, "pause without a leader", vm1.Pause(ctx, control.Target{}))
	done(t, "resume without a leader", vm1.Resume(ctx, control.Target{}))
}

// keepsItsPromisesOfTokens tests tokens.
func keepsItsPromisesOfTokens(t *testing.T) {
	t.Helper()
	ctx := t.Context()
	cluster := controltest.NewCluster("vm1", "vm2", "vm3")
	vm1, vm2, vm3 := serve(t, cluster.Host("vm1"), zap.NewNop()), serve(t, cluster.Host("vm2"), zap.NewNop()), serve(t, cluster.Host("vm3"), zap.NewNop())
	once := control.TokenUse{TTL: control.Millis(time.Minute), Uses: 1}
	_, err := vm1.CreateToken(ctx, once)
	refused(t, "make a token without a cluster", err, control.CodeFailed)
	_, err = vm1.Init(ctx, control.Founding{})
	done(t, "init", err)

	want := control.NewToken{
		ID: "token2", Text: "vipd1.model2", JoinCommand: "vipd join 10.11.12.4 --token vipd1.model2",
		Expires: controltest.Now().Add(time.Minute), TokenUse: once,
	}
	made, err := vm1.CreateToken(ctx, once)
	same(t, "make a token", want, made, err)
	_, err = vm2.Join(ctx, "10.11.12.4", "")
	refused(t, "join without a token", err, control.CodeFailed)
	_, err = vm2.Join(ctx, "10.11.12.4", "vipd1.model9")
	refused(t, "join with another one", err, control.CodeFailed)
	_, err = vm2.Join(ctx, "10.11.12.4", made.Text)
	done(t, "join", err)
	_, err = vm2.Join(ctx, "10.11.12.4", "")
	done(t, "join again", err)
	_, err = vm3.Join(ctx, "10.11.12.4", made.Text)
	refused(t, "join with a token that is used up", err, control.CodeFailed)

	refused(t, "revoke a token that there is not", vm2.RevokeToken(ctx, "token9"), control.CodeUsage)
	done(t, "revoke", vm2.RevokeToken(ctx, "token1"))
	done(t, "revoke again", vm2.RevokeToken(ctx, "token1"))
	_, err = vm3.Join(ctx, "10.11.12.4", token)
	refused(t, "join with a token that was revoked", err, control.CodeFailed)
	known, err := vm2.Tokens(ctx)
	same(t, "tokens", []control.Token{
		{ID: "token2", By: "vm1", Created: controltest.Now(), Expires: made.Expires, Uses: 1},
		{ID: "token1", By: "vm1", Created: controltest.Now(), Expires: controltest.Now().Add(time.Hour), Uses: 2, Left: 2, Revoked: true},
	}, known, err)

	made, err = vm2.CreateToken(ctx, once)
	done(t, "make a token on another member", err)
	before, err := vm1.Status(ctx)
	done(t, "status", err)
	done(t, "rotate", vm2.Rotate(ctx))
	after, err := vm1.Status(ctx)
	done(t, "status", err)
	if before.Trust.Authority == after.Trust.Authority {
		t.Errorf("rotate has left the authority %s", after.Trust.Authority)
	}
	_, err = vm3.Join(ctx, "10.11.12.5", made.Text)
	refused(t, "join with a token from before", err, control.CodeFailed)

	cluster.Cut()
	_, err = vm1.CreateToken(ctx, once)
	refused(t, "make a token without a leader", err, control.CodeNoLeader)
	refused(t, "revoke without a leader", vm1.RevokeToken(ctx, "token1"), control.CodeNoLeader)
	refused(t, "rotate without a leader", vm1.Rotate(ctx), control.CodeNoLeader)
}

// keepsItsPromisesOfAWitness tests a witness in a store.
func keepsItsPromisesOfAWitness(t *testing.T) {
	t.Helper()
	ctx := t.Context()
	cluster := controltest.NewCluster("vm1", "vm2")
	vm1, vm2 := serve(t, cluster.Host("vm1"), zap.NewNop()), serve(t, cluster.Host("vm2"), zap.NewNop())
	store := control.WitnessPlace{URL: "azure://example/vipd"}
	refused(t, "add a witness without a cluster", vm1.AddWitness(ctx, store), control.CodeFailed)
	_, err := vm1.Init(ctx, control.Founding{})
	done(t, "init", err)
	refused(t, "add a witness to one host", vm1.AddWitness(ctx, store), control.CodeFailed)
	_, err = vm2.Join(ctx, "10.11.12.4", token)
	done(t, "join", err)
	views, err := vm2.Witness(ctx)
	same(t, "no witness", 0, len(views), err)

	done(t, "add a witness", vm2.AddWitness(ctx, store))
	done(t, "add it again", vm1.AddWitness(ctx, store))
	refused(t, "add another one", vm1.AddWitness(ctx, control.WitnessPlace{URL: "s3://example"}), control.CodeFailed)
	views, err = vm1.Witness(ctx)
	same(t, "what the hosts say", 2, len(views), err)
	same(t, "where the witness is", store.URL, views[1].URL, nil)
	s, err := vm2.Status(ctx)
	same(t, "the second host has its vote", true, s.Cluster.Members[1].Voter, err)
	done(t, "remove it", vm2.RemoveWitness(ctx))
	done(t, "remove it again", vm2.RemoveWitness(ctx))

	cluster.Cut()
	refused(t, "add a witness without a leader", vm1.AddWitness(ctx, store), control.CodeNoLeader)
	refused(t, "remove it without a leader", vm1.RemoveWitness(ctx), control.CodeNoLeader)
}

// still checks the status of a host: the holder, whether the host is paused, and who froze the
// cluster.
func still(t *testing.T, d control.Daemon, holder string, paused bool, frozen *control.Frozen) {
	t.Helper()
	s, err := d.Status(t.Context())
	done(t, "status", err)
	if s.Holder == nil || s.Holder.Name != holder || s.Node.Paused != paused {
		t.Errorf("holder %v, paused %t; want %s, %t", s.Holder, s.Node.Paused, holder, paused)
	}
	if d := cmp.Diff(frozen, s.Cluster.Frozen); d != "" {
		t.Errorf("frozen (-want +got):\n%s", d)
	}
}

func same[A any](t *testing.T, what string, want, got A, err error) {
	t.Helper()
	done(t, what, err)
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("%s (-want +got):\n%s", what, d)
	}
}

func done(t *testing.T, what string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

func refused(t *testing.T, what string, err error, code int) {
	t.Helper()
	e, ok := errors.AsType[*control.Error](err)
	if !ok || e.Code != code {
		t.Errorf("%s: %#v, want an Error with code %d", what, err, code)
	}
}

func TestTheLeaderIsTheHolderAlsoWhenAskedOnAFollower(t *testing.T) {
	cluster := controltest.NewCluster("vm1", "vm2")
	vm2 := serve(t, cluster.Host("vm2"), zap.NewNop())
	if _, err := cluster.Host("vm1").Init(t.Context(), control.Founding{}); err != nil {
		t.Fatal(err)
	}
	if _, err := vm2.Join(t.Context(), "10.11.12.4", token); err != nil {
		t.Fatal(err)
	}

	got, err := vm2.Leader(t.Context())
	same(t, "leader", control.Leader{Name: "vm1", ID: "id-vm1", Address: "10.11.12.4:7600", Term: 1}, got, err)

	cluster.Cut()
	_, err = vm2.Leader(t.Context())
	refused(t, "leader while nobody holds", err, control.CodeNoLeader)
}

func TestTheServerAddsWhatFollowsFromTheStatus(t *testing.T) {
	vm1 := serve(t, controltest.NewCluster("vm1").Host("vm1"), zap.NewNop())
	s, err := vm1.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"this host is in no cluster (hint: to join one, `vipd token create` on a member prints " +
		"the command to run here; only if there is none yet, `vipd init` bootstraps one)"}
	if d := cmp.Diff(want, s.Warnings); d != "" {
		t.Errorf("warnings (-want +got):\n%s", d)
	}
}

// TestMain keeps the paths of sockets short: t.TempDir() below a long TMPDIR would not fit into
// sun_path.
func TestMain(m *testing.M) {
	if len(os.TempDir()) > 20 {
		_ = os.Setenv("TMPDIR", "/tmp")
	}
	os.Exit(m.Run())
}
