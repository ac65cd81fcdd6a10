//go:build kernels

package setups

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/vipd/vipd/test/lab"
)

// terminal is root's shell on a host or in a guest.
type terminal struct {
	*lab.Host
	site    *site
	execute func(script string) (string, error)
	profile string // precedes each script
}

// terminal opens a shell on a host that is no guest. The lab's hosts share a file system, so vipd's file is in the
// host's directory.
func (s *site) terminal(h *lab.Host) *terminal {
	return &terminal{
		Host:    h,
		site:    s,
		profile: fmt.Sprintf("vipd() { %s --config %s/vipd.yaml \"$@\"; }\n", binary(), h.Dir),
		execute: func(script string) (string, error) {
			r, err := h.Exec(s.t.Context(), "bash", "-ec", "exec 2>&1\n"+script)
			if err == nil && r.Code != 0 {
				err = fmt.Errorf("exit %d", r.Code)
			}
			return r.Stdout, err
		},
	}
}

// try runs a script up to its first failing command, and returns its standard output and error.
func (t *terminal) try(script string) (string, error) {
	out, err := t.execute(t.profile + script)
	out = strings.TrimSpace(lab.WithoutWaits(out))
	if err != nil {
		return out, fmt.Errorf("%s# %s\n%s\n%w", t, script, out, err)
	}
	return out, nil
}

// sh runs a script that must succeed.
func (t *terminal) sh(script string) string {
	t.site.t.Helper()
	out, err := t.try(script)
	t.site.must(err)
	return out
}

// await repeats a script until it succeeds.
func (t *terminal) await(what, script string) {
	t.site.t.Helper()
	t.site.eventually(t.Name+": "+what, func() error {
		_, err := t.try(script)
		return err
	})
}

// awaitOutput repeats a command until it succeeds and prints the text.
func (t *terminal) awaitOutput(command, text string) {
	t.site.t.Helper()
	t.site.eventually(fmt.Sprintf("`%s` prints %q", command, text), func() error {
		out, err := t.try(command)
		if err == nil && !strings.Contains(out, text) {
			return fmt.Errorf("%s has printed: %s", t, out)
		}
		return err
	})
}

// awaitHealth waits until the status finds all well, and returns the holder.
func (t *terminal) awaitHealth() *lab.Host {
	t.site.t.Helper()
	steps := t.site.failoverSteps()
	t.awaitOutput(steps.span("vipd status"), steps.span("VIPD"))
	return t.site.Host(t.sh(steps.span("vipd leader")))
}

// awaitQuiet waits until the status and the doctor find nothing on these hosts.
func (s *site) awaitQuiet(terminals ...*terminal) {
	s.t.Helper()
	doctor := s.formSteps().span("vipd doctor") + " -o json 2>/dev/null || true"
	for _, t := range terminals {
		t.awaitHealth()
		s.eventually("no alarm", func() error {
			out, err := t.try(doctor)
			return cmp.Or(err, lab.DoctorFindings(t.Host, out))
		})
	}
	s.note("the status and the doctor are quiet")
}

// awaitWarning waits until the status warns with the text.
func (t *terminal) awaitWarning(text string) {
	t.site.t.Helper()
	t.site.eventually("a warning about "+text, func() error {
		out, err := t.try("vipd status --check")
		if err == nil || !strings.Contains(out, text) {
			return fmt.Errorf("%s says: %s", t, out)
		}
		return nil
	})
}

// awaitOther waits until vipd names another holder than old.
func (t *terminal) awaitOther(old *lab.Host) {
	t.site.t.Helper()
	t.site.eventually("another host than "+old.Name+" holds", func() error {
		name, err := t.try("vipd leader")
		if name == old.Name {
			return fmt.Errorf("%s holds", name)
		}
		return err
	})
}
