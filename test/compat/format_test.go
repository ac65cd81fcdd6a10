package compat_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/store"
	"github.com/vipd/vipd/internal/store/server"
	"github.com/vipd/vipd/test/compat"
	"github.com/vipd/vipd/test/testkit"
)

// listing returns the time and the hash of everything in a directory.
func listing(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	must(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		must(t, err)
		info, err := d.Info()
		must(t, err)
		content, _ := os.ReadFile(path) // a directory has none
		all[path] = fmt.Sprint(info.ModTime(), sha256.Sum256(content))
		return nil
	}))
	return all
}

// refuses checks that each use of dir fails for a newer or a damaged format, and changes nothing.
func refuses(t *testing.T, dir string, uses map[string]func() error) {
	t.Helper()
	for text, want := range map[string]string{"2\n": "has format 2", "": "number of a format", "0": "number of a format", "x": "number of a format"} {
		must(t, os.WriteFile(filepath.Join(dir, "format"), []byte(text), 0o600))
		before := listing(t, dir)
		for name, use := range uses {
			if err := use(); err == nil || !strings.Contains(err.Error(), want) || hint.Of(err) == "" {
				t.Errorf("%s with the format %q: %v; want %q and a hint", name, text, err, want)
			}
		}
		if diff := cmp.Diff(before, listing(t, dir)); diff != "" {
			t.Errorf("with the format %q the directory has changed:\n%s", text, diff)
		}
	}
}

func TestADataDirectoryGetsItsFormatAndANewerOneIsRefused(t *testing.T) {
	dir := filepath.Join(compat.Extract(t, compat.FirstRelease).Dir, "vm1")
	disk, err := datadir.Open(dir, zap.NewNop())
	must(t, err)
	must(t, disk.Close())
	if got := testkit.Read(t, filepath.Join(dir, "format")); got != "1\n" {
		t.Errorf("the format is %q, want 1", got)
	}
	uses := map[string]func() error{
		"Open":      func() error { _, err := datadir.Open(dir, zap.NewNop()); return err },
		"OpenGroup": func() error { _, err := datadir.OpenGroup(dir, false, zap.NewNop()); return err }, // which removes a log of another group
	}
	refuses(t, dir, uses)
	must(t, os.Rename(filepath.Join(dir, "raft.db"), filepath.Join(dir, "newer.db"))) // Open would take the rest for remains
	refuses(t, dir, uses)
}

func TestANewerDirectoryOfAWitnessServerIsRefused(t *testing.T) {
	dir := filepath.Join(compat.Extract(t, compat.SecondRelease).Dir, compat.ServerDir)
	d := server.Directory(dir)
	refuses(t, dir, map[string]func() error{
		"Admit":       func() error { _, err := d.Admit("other"); return err },
		"Certificate": func() error { _, _, err := d.Certificate(); return err },
		"Clusters":    func() error { _, err := d.Clusters(); return err },
		"Expel":       func() error { return d.Expel(compat.ServerTenant) },
		"Serve":       func() error { return server.Serve(t.Context(), nil, nil, d, zap.NewNop()) },
	})
}

func TestTheDirectoryOfAReleasedWitnessServerServesItsClusters(t *testing.T) {
	f := compat.Extract(t, compat.SecondRelease)
	d, st := server.Directory(filepath.Join(f.Dir, compat.ServerDir)), f.State(t)
	certificate, key, err := d.Certificate()
	must(t, err)
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	must(t, err)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		ended <- server.Serve(ctx, l, trust.Files{Certificate: certificate, Key: key}.Server(), d, zap.NewNop())
	}()
	defer func() { stop(); must(t, <-ended) }()
	token := filepath.Join(f.Dir, compat.TokenFile)
	must(t, os.Chmod(token, 0o600))
	client, err := store.Open("vipd://"+l.Addr().String()+"/"+compat.ServerTenant, token)
	must(t, err)
	defer client.Close()
	for _, w := range []cluster.Witness{st.Witness, st.Witness.For(st.Groups[0].ID), st.Witness.For(st.Groups[1].ID)} {
		register := client.Register(filepath.Base(w.URL))
		content, version, err := register.Read(ctx, "")
		must(t, err)
		if !bytes.Equal(content, f.Object(t, w)) {
			t.Errorf("the server changes %s", w.URL)
		}
		_, err = register.Swap(ctx, version, content)
		must(t, err)
	}
	if got := testkit.Read(t, filepath.Join(string(d), "format")); got != "1\n" {
		t.Errorf("the format is %q, want 1", got)
	}
}
