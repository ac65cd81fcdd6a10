//go:build integration

package lab

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

const secondFloating = "198.18.0.1" // FurtherAddress(0), comes while the cluster runs

// reloads is a cluster whose configurations change.
type reloads struct {
	*Lab
	cfg    VipdConfig
	holder *Host
}

// edit rewrites the configuration of a host, with further floating addresses.
func (r *reloads) edit(t *testing.T, h *Host, further int, more string) {
	t.Helper()
	cfg := r.cfg
	cfg.Further, cfg.More = further, more
	fresh, err := h.WriteFile("vipd.yaml.new", h.vipdYAML(cfg), 0o644)
	if err == nil {
		err = os.Rename(fresh, filepath.Join(h.Dir, "vipd.yaml"))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// types runs a vipd command that must end with an exit code, and returns what it prints.
func (r *reloads) types(t *testing.T, h *Host, code int, args ...string) string {
	t.Helper()
	got, err := h.Vipd(t.Context(), args...)
	if err != nil || got.Code != code {
		t.Fatalf("%s# vipd %s: exit code %d, want %d, %v\n%s%s", h, strings.Join(args, " "), got.Code, code, err, got.Stdout, got.Stderr)
	}
	return got.Stdout + got.Stderr
}

// connect opens a connection from the client to a floating address. The returned function fails the test
// unless a byte gets through and back.
func (r *reloads) connect(t *testing.T, address string) (alive func(when string)) {
	t.Helper()
	if err := r.Client.IP("route replace " + address + "/32 dev eth0"); err != nil {
		t.Fatal(err)
	}
	var conn net.Conn
	err := WaitFor(long, func() (bool, error) {
		err := r.Client.ns.within(func() (err error) {
			conn, err = net.DialTimeout("tcp", address+":9", time.Second)
			return err
		})
		return err == nil, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return func(when string) {
		t.Helper()
		_ = conn.SetDeadline(time.Now().Add(long))
		if _, err := conn.Write([]byte{7}); err != nil {
			t.Fatalf("%s: %v", when, err)
		}
		if _, err := io.ReadFull(conn, make([]byte, 1)); err != nil {
			t.Fatalf("%s: %v", when, err)
		}
	}
}

// repeats sends back what comes to port 9 of a host.
func repeats(t *testing.T, h *Host) {
	t.Helper()
	var l net.Listener
	if err := h.ns.within(func() (err error) { l, err = net.Listen("tcp4", ":9"); return err }); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() { _, _ = io.Copy(conn, conn) }()
		}
	}()
}

func TestAChangedConfigurationIsTakenOverWithoutAMove(t *testing.T) {
	t.Parallel()
	r := &reloads{Lab: newTestLab(t, Config{}), cfg: VipdConfig{Binary: vipdOf(t), Detect: detect}}
	for _, h := range r.Hosts {
		repeats(t, h)
		started(t, h, func() (*Daemon, error) { return h.StartVipd(r.cfg) })
	}
	if err := r.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	allVote(t, r.Lab)
	var err error
	if r.holder, err = r.Agreed(t.Context()); err != nil {
		t.Fatal(err)
	}
	alive := r.connect(t, r.Floating.String())
	r.changesAddresses(t, alive)
	r.refuses(t)
	alive("after a refusal")
	r.races(t)
	alive("after many changes at once")
	if now, err := r.Agreed(t.Context()); err != nil || now != r.holder {
		t.Errorf("%v holds, and %s did: %v", now, r.holder, err)
	}
	r.changesDuringAMove(t)
}

// changesAddresses adds an address, first on the holder and then on the others, and takes it out.
func (r *reloads) changesAddresses(t *testing.T, alive func(string)) {
	r.edit(t, r.holder, 1, "preempt: true")
	if said := r.types(t, r.holder, 0, "reload", "--dry-run"); !strings.Contains(said, "2 changes to apply") {
		t.Errorf("the dry run says %q", said)
	}
	if said := r.types(t, r.holder, 0, "reload"); !strings.Contains(said, "new: "+secondFloating+"/32 on eth0") {
		t.Errorf("the holder says %q", said)
	}
	alive("after a new address")
	second := r.connect(t, secondFloating)
	second("the new address")
	other := r.Others(r.holder)[0]
	if err := WaitFor(long, func() (bool, error) {
		return strings.Contains(r.types(t, other, 0, "status"), "have different VIPs"), nil
	}); err != nil {
		t.Error(err)
	}
	for _, h := range r.Others(r.holder) {
		r.edit(t, h, 1, "")
		r.types(t, h, 0, "reload")
	}
	if err := WaitFor(long, func() (bool, error) {
		return !strings.Contains(r.types(t, other, 0, "status"), "have different VIPs"), nil
	}); err != nil {
		t.Error(err)
	}
	second("after the followers have the new address")
	for _, h := range r.Hosts {
		r.edit(t, h, 0, "")
		r.types(t, h, 0, "reload")
	}
	alive("after an address has gone")
	if left, err := r.holder.Run(t.Context(), "ip", "-brief", "address", "show", "to", secondFloating); err != nil || left != "" {
		t.Errorf("the address that went: %q, %v", left, err)
	}
}

// refuses gives a file with two mistakes of different kinds.
func (r *reloads) refuses(t *testing.T) {
	r.edit(t, r.holder, 0, "checks: [{name: nic, link: eth9}]\nazure: {scheduled_events: true}")
	said := r.types(t, r.holder, 2, "reload")
	for _, reason := range []string{"nothing was changed", "azure.scheduled_events can't change while vipd runs", `this host has no interface "eth9"`} {
		if !strings.Contains(said, reason) {
			t.Errorf("the refusal lacks %q:\n%s", reason, said)
		}
	}
	r.edit(t, r.holder, 0, "")
	if said := r.types(t, r.holder, 0, "reload"); !strings.Contains(said, "no changes") {
		t.Errorf("after a refusal something has changed: %s", said)
	}
}

// races replaces the file again and again while two operators reload. In the end the daemon has the
// last file.
func (r *reloads) races(t *testing.T) {
	var typing sync.WaitGroup
	for range 2 {
		typing.Go(func() {
			for range 3 {
				if got, err := r.holder.Vipd(t.Context(), "reload"); err != nil || got.Code != 0 && !strings.Contains(got.Stderr, "changed while it was read") {
					t.Errorf("exit code %d, %v\n%s", got.Code, err, got.Stderr)
				}
			}
		})
	}
	for i := range 10 {
		r.edit(t, r.holder, i%2, fmt.Sprintf("preempt: true\npreempt_delay: %ds", i+1))
		time.Sleep(20 * time.Millisecond)
	}
	typing.Wait()
	r.types(t, r.holder, 0, "reload")
	if said := r.types(t, r.holder, 0, "reload", "--dry-run"); !strings.Contains(said, "no changes") {
		t.Errorf("after the last reload: %s", said)
	}
}

// changesDuringAMove reloads on both hosts of a hand-over that takes a while.
func (r *reloads) changesDuringAMove(t *testing.T) {
	heir := r.Others(r.holder)[0]
	slow, err := r.holder.WriteFile("slow.sh", fmt.Sprintf("#!/bin/sh\nwhile [ $3 = BACKUP ] && [ ! -e %s/done ]; do sleep 0.05; done\n", r.holder.Dir), 0o755)
	if err != nil {
		t.Fatal(err)
	}
	r.edit(t, r.holder, 0, "hooks: {notify: "+slow+", timeout: 1m}")
	r.types(t, r.holder, 0, "reload")
	moved := make(chan Result, 1)
	go func() {
		got, _ := r.holder.Vipd(t.Context(), "transfer", heir.Name)
		moved <- got
	}()
	if err := WaitFor(long, func() (bool, error) {
		return strings.Contains(r.types(t, r.holder, 0, "status"), "BACKUP is running"), nil
	}); err != nil {
		t.Error(err)
	}
	for _, h := range []*Host{r.holder, heir} {
		r.edit(t, h, 1, "")
		r.types(t, h, 0, "reload")
	}
	if _, err := r.holder.WriteFile("done", "", 0o644); err != nil {
		t.Fatal(err)
	}
	if got := <-moved; got.Code != 0 {
		t.Errorf("the transfer: exit code %d\n%s", got.Code, got.Stderr)
	}
	if now, err := r.Agreed(t.Context()); err != nil || now != heir {
		t.Errorf("%v holds, want %s: %v", now, heir, err)
	}
	r.connect(t, secondFloating)("the new address on the new holder")
}
