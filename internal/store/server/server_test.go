package server_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/store"
	"github.com/vipd/vipd/internal/store/server"
	"github.com/vipd/vipd/internal/store/storetest"
)

// running is a server of a test.
type running struct {
	server.Directory
	address string
	stop    func() error
}

// run starts a server on a directory.
func run(t *testing.T, d server.Directory) running {
	t.Helper()
	certificate, key, err := d.Certificate()
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		ended <- server.Serve(ctx, listener, trust.Files{Certificate: certificate, Key: key}.Server(), d, zap.NewNop())
	}()
	stop := func() error {
		cancel()
		err := <-ended
		ended <- nil
		return err
	}
	t.Cleanup(func() { _ = stop() })
	return running{d, listener.Addr().String(), stop}
}

// client returns the store of a cluster that has got a token.
func (r running) client(t *testing.T, cluster string) *store.Store {
	t.Helper()
	token, err := r.Admit(cluster)
	if err != nil {
		t.Fatal(err)
	}
	return r.clientWith(t, cluster, token)
}

func (r running) clientWith(t *testing.T, cluster string, token store.Token) *store.Store {
	t.Helper()
	file := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(file, []byte("token = "+token.Text()), 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := store.Open("vipd://"+r.address+"/"+cluster, file)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

func TestAServerKeepsWhatARegisterPromises(t *testing.T) {
	s := run(t, server.Directory(t.TempDir())).client(t, "shop")
	storetest.Contract(t, s.Register("witness"))
	if speed, err := s.Try(t.Context()); err != nil {
		t.Errorf("%+v: %v (hint: %s)", speed, err, hint.Of(err))
	}
}

func TestRegistersOutliveAServer(t *testing.T) {
	d := server.Directory(t.TempDir())
	first := run(t, d)
	token, err := first.Admit("shop")
	if err != nil {
		t.Fatal(err)
	}
	version, err := first.clientWith(t, "shop", token).Register("witness").Swap(t.Context(), "", []byte("one"))
	if err != nil {
		t.Fatal(err)
	}
	part := filepath.Join(string(d), "clusters", "shop", "1.upload")
	if err := errors.Join(first.stop(), os.WriteFile(part, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	content, now, err := run(t, d).clientWith(t, "shop", token).Register("witness").Read(t.Context(), "")
	if err != nil || string(content) != "one" || now != version {
		t.Errorf("got %q of version %s (%v), want one of version %s", content, now, err, version)
	}
	if _, err := os.Stat(part); err == nil {
		t.Error("an upload that was not finished is still there")
	}
}

func TestAClusterSeesOnlyItsOwn(t *testing.T) {
	r := run(t, server.Directory(t.TempDir()))
	shop, bank := r.client(t, "shop"), r.client(t, "bank")
	if _, err := bank.Register("witness").Swap(t.Context(), "", []byte("bank")); err != nil {
		t.Fatal(err)
	}
	if _, _, err := shop.Register("witness").Read(t.Context(), ""); !errors.Is(err, store.ErrNone) {
		t.Errorf("got %v, want ErrNone", err)
	}
	token, err := r.Admit("shop")
	if err != nil {
		t.Fatal(err)
	}
	outsiders := map[string]*store.Store{
		"the token of another cluster":  r.clientWith(t, "bank", token),
		"a cluster that is not there":   r.clientWith(t, "pub", token),
		"a token that has been renewed": shop,
	}
	for name, s := range outsiders {
		_, _, err := s.Register("witness").Read(t.Context(), "")
		if err == nil || !strings.HasPrefix(hint.Of(err),
			"the token is that of another cluster, or was replaced: run `vipd witness token create ") {
			t.Errorf("%s: got %v (hint: %s)", name, err, hint.Of(err))
		}
	}
	if err := r.Expel("bank"); err != nil {
		t.Fatal(err)
	}
	if _, _, err := bank.Register("witness").Read(t.Context(), ""); err == nil || errors.Is(err, store.ErrNone) {
		t.Errorf("a cluster that was expelled: got %v", err)
	}
}

func TestATokenIsGoodForOneServer(t *testing.T) {
	one, other := run(t, server.Directory(t.TempDir())), run(t, server.Directory(t.TempDir()))
	token, err := one.Admit("shop")
	if err != nil {
		t.Fatal(err)
	}
	_, _, err = other.clientWith(t, "shop", token).Register("witness").Read(t.Context(), "")
	if err == nil || !strings.Contains(err.Error(), "not the server that has made the token") {
		t.Errorf("got %v", err)
	}
}

func TestAClusterHasItsShare(t *testing.T) {
	r := run(t, server.Directory(t.TempDir()))
	s := r.client(t, "shop")
	if _, err := s.Register("large").Swap(t.Context(), "", make([]byte, store.MaxContent+1)); err == nil || !strings.Contains(err.Error(), "413") {
		t.Errorf("a large content: got %v", err)
	}
	for n := range 1000 {
		if err := os.WriteFile(filepath.Join(string(r.Directory), "clusters", "shop", fmt.Sprint(n, ".register")), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := s.Register("more").Swap(t.Context(), "", nil); err == nil ||
		!strings.Contains(err.Error(), "TooManyRegisters") || !strings.Contains(hint.Of(err), "revoke") {
		t.Errorf("one register too many: got %v (hint: %s)", err, hint.Of(err))
	}
}

func TestTwoServersCannotShareADirectory(t *testing.T) {
	r := run(t, server.Directory(t.TempDir()))
	r.client(t, "shop").Register("witness").Read(t.Context(), "") // the server has its lock when it answers
	if err := server.Serve(t.Context(), nil, nil, r.Directory, zap.NewNop()); err == nil || !strings.Contains(err.Error(), "another server uses") {
		t.Errorf("got %v", err)
	}
}

func TestClustersAreListed(t *testing.T) {
	r := run(t, server.Directory(t.TempDir()))
	if clusters, err := r.Clusters(); err != nil || len(clusters) > 0 {
		t.Errorf("at first: got %+v and %v", clusters, err)
	}
	r.client(t, "bank")
	if _, err := r.client(t, "shop").Register("witness").Swap(t.Context(), "", nil); err != nil {
		t.Fatal(err)
	}
	clusters, err := r.Clusters()
	if err != nil || len(clusters) != 2 || clusters[0].Registers != 0 || clusters[1].Name != "shop" || clusters[1].Registers != 1 || clusters[1].Written.IsZero() {
		t.Errorf("got %+v and %v", clusters, err)
	}
	for _, name := range []string{"", "../shop", "a b", "é", strings.Repeat("a", 65)} {
		if _, err := r.Admit(name); err == nil {
			t.Errorf("%q is the name of a cluster", name)
		}
		if err := r.Expel(name); err == nil {
			t.Errorf("%q was expelled", name)
		}
	}
}
