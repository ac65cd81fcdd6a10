//go:build integration

package main

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/tier"
)

func newTestRig(t *testing.T) *rig {
	t.Helper()
	binary, err := lab.BuildVipd(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	r, err := newRig(t.Context(), binary, 3, time.Second, time.Second)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			for h, d := range r.Daemons {
				t.Logf("log of vipd on %s:\n%s", h, d.Log())
			}
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	})
	return r
}

// Each kind of fault alone, at the holder: the fault can begin and end, and then one holder is
// back. Package test/lab tests the effect of each fault.
func TestEveryKindIsRepaired(t *testing.T) {
	tier.Verify(t)
	t.Parallel()
	const parts = 3 // each has a lab of its own
	for part := range parts {
		t.Run(strconv.Itoa(part+1), func(t *testing.T) {
			t.Parallel()
			r := newTestRig(t)
			all := r.kinds()
			repairEach(t, r, all[part*len(all)/parts:(part+1)*len(all)/parts])
		})
	}
}

func repairEach(t *testing.T, r *rig, kinds []kind) {
	for i, k := range kinds {
		wholeAgain(t, r)
		p := planned{kind: k, holder: true, lasts: 100 * time.Millisecond, seed: uint64(i)}
		if err := r.happen(t.Context(), i+1, p); err != nil {
			t.Errorf("%s: %v", k.name, err)
		}
	}
	holder := wholeAgain(t, r)
	if len(r.faults) != len(kinds) || len(r.active) != 0 {
		t.Errorf("%d kinds happened, %d are active; want %d, 0", len(r.faults), len(r.active), len(kinds))
	}
	succeedFrozen(t, r, holder)
	if two := r.Prober.Timeline(0).Overlaps(); len(two) > 0 {
		t.Errorf("two hosts answered: %v", two)
	}
}

// wholeAgain waits until one host holds and all hosts name that host.
func wholeAgain(t *testing.T, r *rig) *lab.Host {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	defer cancel()
	holder, err := r.whole(ctx)
	if err != nil {
		t.Fatal(err)
	}
	return holder
}

// succeedFrozen freezes the holder's daemon until another host answers. This fault needs the gate
// more than any other: without a working gate both hosts would answer.
func succeedFrozen(t *testing.T, r *rig, holder *lab.Host) {
	t.Helper()
	if err := r.Daemons[holder].Signal(unix.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	err := lab.WaitFor(waitLimit, func() (bool, error) {
		now := r.Prober.Answering()
		return now != nil && now != holder, nil
	})
	if err != nil {
		t.Errorf("no other host alone answers while the daemon of %s is frozen: %v", holder, err)
	}
	lab.Pause(t.Context(), r.detect) // long enough to see two hosts answer
	_ = r.Daemons[holder].Signal(unix.SIGCONT)
}

func TestAShortRun(t *testing.T) {
	tier.Verify(t)
	t.Parallel()
	out := t.TempDir()
	var stdout, stderr strings.Builder
	code := lab.ProgramOf("chaos", &settings{})(t.Context(), []string{"-seed", "1", "-minutes", "0.25", "-detect", "1s", "-out", out}, &stdout, &stderr)
	t.Log(stdout.String())
	if code != 0 && code != codeLate { // the machine may be busy
		t.Errorf("exit code %d: %s", code, stderr.String())
		for _, host := range []string{"vm1", "vm2", "vm3"} {
			log, _ := os.ReadFile(filepath.Join(out, host+"-vipd.log"))
			t.Logf("log of vipd on %s:\n%s", host, log)
		}
	}
	rec, err := load(filepath.Join(out, "run.json"))
	if err != nil {
		t.Fatal(err)
	}
	if len(rec.Rounds) == 0 || len(rec.Faults) == 0 || len(rec.Overlap) > 0 {
		t.Errorf("a run of %d rounds with %d faults and %d overlaps", len(rec.Rounds), len(rec.Faults), len(rec.Overlap))
	}
	for _, name := range []string{pageName, "vm1-vipd.log", "vm3-notify.log"} {
		if _, err := os.Stat(filepath.Join(out, name)); err != nil {
			t.Error(err)
		}
	}
}
