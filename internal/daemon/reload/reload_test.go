package reload

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/vip"
)

func TestReloadIsRefusedBeforeItChangesAnything(t *testing.T) {
	answers := func(r *rig) {
		r.Duplicates.Owners = func(c vip.Config) (owners []vip.Owner, _ error) {
			for _, a := range c.Addresses {
				owners = append(owners, vip.Owner{Addr: a.Prefix.Addr()})
			}
			return owners, nil
		}
	}
	reads := func(then func(*rig) (*config.Config, error)) func(*rig) {
		return func(r *rig) {
			first := r.Read
			r.Read = func() (*config.Config, error) {
				r.Read = func() (*config.Config, error) { return then(r) }
				return first()
			}
		}
	}
	claims := func(group string, stops bool) func(*rig) {
		return func(r *rig) {
			if _, stop := r.addPeer(group, "192.0.2.3"); stops {
				stop()
				r.settle()
			}
		}
	}
	for name, c := range map[string]struct {
		before     func(*rig)
		file, want string
	}{
		"an unreadable file": {func(r *rig) { r.Read = func() (*config.Config, error) { return nil, errInjected } }, "", "injected"},
		"a file that does not fit": {
			func(r *rig) { r.Fit = func(context.Context, *config.Config) error { return errInjected } }, "", "injected",
		},
		"a key that needs a restart": {func(*rig) {}, " | data_dir: /other", "can't change while vipd runs"},
		"a file in the making":       {reads(func(r *rig) (*config.Config, error) { return r.parse("top 1"), nil }), "", "changed while it was read"},
		"a file that vanishes":       {reads(func(*rig) (*config.Config, error) { return nil, errInjected }), "", "changed while it was read"},
		"another machine answers":    {answers, "", "another host already has the VIP"},
		"the probe fails": {
			func(r *rig) { r.Duplicates.Owners = func(vip.Config) ([]vip.Owner, error) { return nil, errInjected } }, "", "injected",
		},
		"a peer has it in another group": {claims("db", false), "", "in group db on vm2"},
		"and that peer is down":          {claims("db", true), "", "until vm2 is back"},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, "top 1", func(r *rig) {
				c.before(r)
				_, err := r.reload("top 1 3" + c.file)
				if trace := r.takeTrace(); !strings.Contains(details(err), c.want) || trace != "" || len(r.File().VIP.Addresses) != 1 {
					r.Errorf("got %q and %v: %s", trace, err, details(err))
				}
			})
		})
	}
}

func TestDryRunChangesNothingAndKeepsTheWarningAboutTheFile(t *testing.T) {
	withRig(t, "top 1", func(r *rig) {
		pending := func() bool { return len(r.pendingDiagnostics(cluster.Status{})) > 0 }
		for _, c := range []struct {
			file            string
			dryRun, pending bool
			changes         int
			trace           string
		}{{"top 1 2", true, true, 1, ""}, {"top 1", true, false, 0, ""}, {"top 1 2", false, false, 1, "top [1 2]"}} {
			r.write("top 3")
			if time.Sleep(62 * time.Second); !pending() {
				r.Fatal("the changed file is not noticed")
			}
			r.write(c.file)
			answer, err := r.Reload(r.Context(), control.Reload{DryRun: c.dryRun})
			if trace := r.takeTrace(); err != nil || trace != c.trace || len(answer.Changes) != c.changes || answer.File == "" || pending() != c.pending {
				r.Errorf("%+v: got %q and %+v: %v", c, trace, answer, err)
			}
		}
	})
}

func TestReloadWaitsForTheOneBefore(t *testing.T) {
	withRig(t, "top 1", func(r *rig) {
		end, err := r.Lock.Begin(r.Context())
		r.must(err)
		defer end()
		ctx, cancel := context.WithTimeout(r.Context(), time.Second)
		defer cancel()
		if _, err := r.Reload(ctx, control.Reload{}); err == nil {
			r.Error("two reloads run at once")
		}
	})
}
