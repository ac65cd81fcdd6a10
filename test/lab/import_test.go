//go:build integration

package lab

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/keepalived"
)

// TestFromKeepalivedToVipd takes the steps of docs/keepalived.md on two hosts that run keepalived and
// a third that becomes the witness. The address comes back on the host that had it, and never two
// hosts answer.
func TestFromKeepalivedToVipd(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{})
	p := startProber(t, l)
	binary := vipdOf(t)
	ctx, cancel := context.WithTimeout(t.Context(), long)
	defer cancel()

	pair, third := l.Hosts[:2], l.Hosts[2]
	daemons := make(map[*Host]*Daemon)
	var sources []keepalived.Host
	for i, h := range pair {
		notify, err := h.InstallApache()
		if err != nil {
			t.Fatal(err)
		}
		cfg := KeepalivedConfig{Priority: 150 - 50*i, AdvertInt: 200 * time.Millisecond, Notify: notify}
		if daemons[h], err = h.StartKeepalived(cfg); err != nil {
			t.Fatal(err)
		}
		conf, err := keepalived.Open(h.Dir + "/keepalived.conf")
		if err != nil {
			t.Fatal(err)
		}
		sources = append(sources, keepalived.Host{Config: conf})
	}
	first := func(h *Host) bool { return h == pair[0] }
	if _, err := p.Settled(ctx, 300*time.Millisecond, first); err != nil {
		t.Fatal(err)
	}

	made, err := keepalived.Import(sources, keepalived.Options{Witness: third.Address.String(), Read: keepalived.Files})
	if err != nil || len(made.Files) != len(l.Hosts) || needsReview(made) {
		t.Fatalf("Import = %+v, %v", made, err)
	}
	began := p.Now() // keepalived may have had two masters while it started
	replace := func(i int) {
		if d := daemons[l.Hosts[i]]; d != nil {
			if err := d.Stop(); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := l.Hosts[i].StartImported(binary, made.Files[i].Text); err != nil {
			t.Fatal(err)
		}
	}
	replace(1)
	replace(2)
	if err := daemons[pair[0]].Stop(); err != nil {
		t.Fatal(err)
	}
	if _, err := pair[1].orders(ctx, "init"); err != nil {
		t.Fatal(err)
	}
	replace(0)
	for _, h := range []*Host{pair[0], third} {
		if err := h.Join(ctx, pair[1]); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := p.Settled(ctx, time.Second, first); err != nil {
		t.Fatal(err)
	}
	all := p.Timeline(began)
	if overlap := all.Overlap(); overlap != 0 {
		t.Errorf("two hosts answered for %v", overlap)
	}
	t.Log(all.Summary())
}

// needsReview reports whether an import has marked more than its checks and the paths of the hooks. The paths differ,
// because each host of a lab has its own directory.
func needsReview(made *keepalived.Result) bool {
	return slices.ContainsFunc(made.Todo, func(todo string) bool {
		return !otherHook.MatchString(todo) && !strings.HasPrefix(todo, keepalived.FailingChecks)
	})
}

var otherHook = regexp.MustCompile(`^hooks\.(notify|master|backup|fault|stop) differs: `)
