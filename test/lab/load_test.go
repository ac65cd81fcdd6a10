//go:build integration

package lab

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestTheLoadTriesARefusedConnectOnceMore(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{Hosts: 1})
	hold(t, l.Hosts[0], "eth0")
	c := startLoad(t, l, 50)
	first := begun(t, c, func(r Request) bool { return r.Err != nil && strings.Contains(r.Err.Error(), "refused") })
	if got, want := first.Err.Error(), "connect: connection refused"; got != want || !first.Retried || first.Took < connectWithin {
		t.Errorf("without httpd: %v, retried %v, after %v; want %q, retried, after %v at least", got, first.Retried, first.Took, want, connectWithin)
	}
	notify, prepare, err := l.Hosts[0].InstallGentleApache()
	if err != nil {
		t.Fatal(err)
	}
	for _, script := range [][]string{{prepare, "INSTANCE", "vipd", "PREPARE", "100"}, {notify, "INSTANCE", "vipd", "MASTER", "100"}} {
		if _, err := l.Hosts[0].Run(t.Context(), script...); err != nil {
			t.Fatal(err)
		}
	}
	begun(t, c, func(r Request) bool { return r.Page == "vm1" })
}

// A planned move may delay a request or make the request fail. Once the new holder has sent a page,
// the old holder sends no page to requests that begin later.
func TestARequestDuringATransferIsAnsweredByOneHostOrAccountedFor(t *testing.T) {
	t.Parallel()
	binary := vipdOf(t)
	l := newTestLab(t, Config{})
	prober := startProber(t, l)
	prepares := map[*Host]string{}
	for _, h := range l.Hosts {
		cfg := VipdConfig{Binary: binary, Detect: detect}
		var err error
		if cfg.Notify, prepares[h], err = h.InstallGentleApache(); err != nil {
			t.Fatal(err)
		}
		if _, err := h.StartVipd(cfg); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	allVote(t, l)
	ctx, cancel := context.WithTimeout(t.Context(), long)
	defer cancel()
	holder, err := prober.Whole(ctx, detect, l.Agreed)
	if err != nil {
		t.Fatal(err)
	}
	heir := l.Others(holder)[0]
	c := startLoad(t, l, 200)
	begun(t, c, func(r Request) bool { return r.Page == holder.Name })
	if _, err := heir.Run(ctx, prepares[heir], "INSTANCE", "vipd", "PREPARE", "100"); err != nil {
		t.Fatal(err)
	}
	from := prober.Now()
	if _, err := holder.orders(ctx, "transfer", heir.Name); err != nil {
		t.Fatal(err)
	}
	begun(t, c, func(r Request) bool { return r.Page == heir.Name })
	c.Stop()
	seen := prober.Timeline(from)
	accounted(t, c.Requests(time.Time{}), holder, heir, seen.Last(holder.Name) > seen.First(heir.Name))
}

// accounted checks that each request has a page from one of the two hosts or an error. After the
// first page from heir, the holder must send none. With back the holder may: a busy machine has
// cost heir its lease.
func accounted(t *testing.T, requests []Request, holder, heir *Host, back bool) {
	t.Helper()
	first := slices.MinFunc(requests, func(a, b Request) int { return ended(a, heir).Compare(ended(b, heir)) })
	for _, r := range requests {
		page, refused := r.Err == nil, r.Err != nil && strings.HasPrefix(r.Err.Error(), "connect: ")
		switch {
		case page != (r.Page == holder.Name || r.Page == heir.Name):
			t.Errorf("page %q, error %v", r.Page, r.Err)
		case refused && !r.Retried:
			t.Errorf("given up after one connect: %v", r.Err)
		case !back && r.Page == holder.Name && r.At.After(ended(first, heir)):
			t.Errorf("%s gave a page %v after %s had", holder, r.At.Sub(ended(first, heir)), heir)
		}
	}
}

// ended returns when the page from h had arrived. For a page from another host it returns a late
// time.
func ended(r Request, h *Host) time.Time {
	if r.Page != h.Name {
		return r.At.Add(time.Hour)
	}
	return r.At.Add(r.Took)
}

func startLoad(t *testing.T, l *Lab, perSecond int) *Load {
	t.Helper()
	if err := l.SkipBalancer(); err != nil {
		t.Fatal(err)
	}
	return l.StartLoad(perSecond)
}

// begun waits for a wanted request that began after the call.
func begun(t *testing.T, c *Load, wanted func(Request) bool) Request {
	t.Helper()
	since, found := time.Now(), Request{}
	err := WaitFor(long, func() (bool, error) {
		requests := c.Requests(since)
		i := slices.IndexFunc(requests, wanted)
		if i >= 0 {
			found = requests[i]
		}
		return i >= 0, nil
	})
	if err != nil {
		t.Fatalf("no such request: %v; the last ones %v", err, c.Requests(since))
	}
	return found
}

func TestTheConfigurationNamesThePrepareScriptIfThereIsOne(t *testing.T) {
	h := &Host{Name: "vm1", Dir: "/lab/vm1", lab: &Lab{}}
	if got := h.vipdYAML(VipdConfig{Notify: "/n", Prepare: "/p"}); !strings.Contains(got, "hooks:\n  notify: /n\n  prepare: /p\n") {
		t.Errorf("no prepare in:\n%s", got)
	}
	if got := h.vipdYAML(VipdConfig{Notify: "/n"}); strings.Contains(got, "prepare") {
		t.Errorf("prepare without a script:\n%s", got)
	}
}
