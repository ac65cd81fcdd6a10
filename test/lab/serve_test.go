//go:build stores

package lab

import (
	"context"
	"path/filepath"
	"testing"
	"time"
)

// TestTwoHostsWithAWitnessOnAServer has two hosts whose witness is kept by `vipd witness serve` on a
// third machine, which is no member. The server may be lost while both hosts are up. A lost holder is
// replaced. Not a part of "make test", since a witness takes its time to get a vote.
func TestTwoHostsWithAWitnessOnAServer(t *testing.T) {
	l := newTestLab(t, Config{Hosts: 3})
	prober, binary := startProber(t, l), vipdOf(t)
	hosts, third := l.Hosts[:2], l.Hosts[2]
	ctx, cancel := context.WithTimeout(t.Context(), 2*long)
	defer cancel()
	at := []string{"--dir", filepath.Join(third.Dir, "witnesses")}
	server, err := third.StartService(Service{Name: "witnesses", Start: confined("-all", append([]string{binary, "witness", "serve"}, at...)...), Restart: true})
	if err != nil {
		t.Fatal(err)
	}
	var token Result
	if err := WaitFor(long, func() (_ bool, err error) {
		token, err = third.Exec(ctx, append([]string{binary, "witness", "token", "create", "shop"}, at...)...)
		return token.Code == 0, err
	}); err != nil {
		t.Fatal(err, token.Stderr)
	}
	for _, h := range hosts {
		file, err := h.WriteFile("witness.key", token.Stdout, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := h.StartVipd(VipdConfig{Binary: binary, Detect: detect, More: "witness: {credentials_file: " + file + "}"}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := hosts[0].orders(ctx, "init"); err != nil {
		t.Fatal(err)
	}
	if err := hosts[1].Join(ctx, hosts[0]); err != nil {
		t.Fatal(err)
	}
	if _, err := hosts[0].orders(ctx, "witness", "add", "vipd://"+third.Address.String()+"/shop"); err != nil {
		t.Fatal(err)
	}
	if err := server.Stop(); err != nil {
		t.Fatal(err)
	}
	holder, err := prober.Settled(ctx, 2*detect, func(*Host) bool { return true })
	if err != nil {
		t.Fatal(err)
	}
	if err := server.Restart(); err != nil {
		t.Fatal(err)
	}
	time.Sleep(detect) // the hosts need not notice
	from := prober.Now()
	if err := holder.Crash(); err != nil {
		t.Fatal(err)
	}
	if _, err := prober.Settled(ctx, 100*time.Millisecond, func(h *Host) bool { return h != holder }); err != nil {
		t.Fatal(err)
	}
	t.Log(prober.Timeline(from).Summary())
	if overlap := prober.Timeline(0).Overlap(); overlap != 0 {
		t.Errorf("two hosts answered for %v", overlap)
	}
}
