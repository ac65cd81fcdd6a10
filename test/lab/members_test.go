//go:build integration

package lab

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/services/systemd"
)

const idleUnit = "[Service]\nExecStart=sleep infinity\n"

func memberFiles() map[string]string {
	const slow = "ExecStartPre=sleep 0.2\nExecStop=sleep 0.2\n"
	return map[string]string{
		"db.service":      "[Unit]\nWants=db@main.service\n[Service]\nType=oneshot\nExecStart=true\nRemainAfterExit=yes\n",
		"db@.service":     idleUnit + slow + "[Unit]\nPartOf=db.service\nBefore=db.service\n",
		"shop.target":     "[Unit]\nWants=shop.service once.service absent.service\n",
		"shop.service":    idleUnit + slow + "[Unit]\nPartOf=shop.target\nAfter=shop.target\n",
		"once.service":    "[Unit]\nPartOf=shop.target\n[Service]\nType=oneshot\nExecStart=true\n",
		"absent.service":  idleUnit + "[Unit]\nPartOf=shop.target\nConditionPathExists=/absent\n",
		"job.timer":       "[Timer]\nOnActiveSec=1ms\nAccuracySec=1ms\n",
		"job.service":     idleUnit,
		"spool.path":      "[Path]\nPathExists=/etc\n",
		"spool.service":   idleUnit,
		"app.socket":      "[Socket]\nListenStream=8000\n[Install]\nWantedBy=sockets.target\n",
		"app.service":     idleUnit,
		"local.service":   "[Service]\nUser=nobody\nExecStart=python3 -m http.server -b 127.0.0.1 -d /etc 8001\n",
		"frozen.service":  frozenUnit,
		"wrapper.service": "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=sh -c 'sleep infinity &'\n",
		"media.mount":     "[Unit]\nDefaultDependencies=no\n[Mount]\nWhat=tmpfs\nWhere=/media\nType=tmpfs\n",
	}
}

// followed is a unit on a real systemd, with a watch.
type followed struct {
	*testing.T
	systemd.Bus
	unit string
	last atomic.Pointer[systemd.State]
}

func follow(t *testing.T, unit string) *followed {
	t.Parallel()
	f := &followed{T: t, unit: unit}
	f.last.Store(new(systemd.State))
	go f.Watch(t.Context(), unit, func(s systemd.State, _ error) { f.last.Store(&s) })
	f.becomes("clean", isClean)
	return f
}

func isClean(s systemd.State) bool { return s.Stopped() && s.Remains == systemd.Remains{} }

func (f *followed) becomes(what string, is func(systemd.State) bool) {
	f.Helper()
	if WaitFor(long, func() (bool, error) { return is(*f.last.Load()), nil }) != nil {
		f.Fatalf("%s is not %s: %+v", f.unit, what, *f.last.Load())
	}
}

func (f *followed) shell(line string) {
	f.Helper()
	if out, err := exec.CommandContext(f.Context(), "sh", "-c", line).CombinedOutput(); err != nil {
		f.Fatalf("%s: %v\n%s", line, err, out)
	}
}

func (f *followed) job(start bool, spare ...string) {
	f.Helper()
	ctx, cancel := context.WithTimeout(f.Context(), long)
	defer cancel()
	do := func() error { return f.Stop(ctx, f.unit, spare...) }
	if start {
		do = func() error { return f.Start(ctx, f.unit) }
	}
	if err := do(); err != nil {
		f.Fatalf("%s: %v", f.unit, err)
	}
}

func (f *followed) listens(want string) {
	f.Helper()
	var got string
	if WaitFor(long, func() (bool, error) {
		found, known, err := f.Listeners(f.Context(), f.unit)
		got = fmt.Sprint(found, known, err)
		return got == "["+want+"] true <nil>", nil
	}) != nil {
		f.Errorf("%s listens on %s, want %s", f.unit, got, want)
	}
}

// The test boots a system, and runs itself in it: as root does, and over the bus as another user would.
func TestSystemdUnitsAreFollowedWithTheirMembers(t *testing.T) {
	if os.Getenv("LAB_BOOTED") == "" {
		t.Parallel()
		runBooted(t, memberFiles(), "", "DBUS_SYSTEM_BUS_ADDRESS=unix:path=/run/dbus/system_bus_socket")
		return
	}
	for unit, member := range map[string]string{
		"db.service":  "db@main.service",
		"shop.target": "shop.service",
		"job.timer":   "job.service",
		"spool.path":  "spool.service",
	} {
		t.Run(unit, func(t *testing.T) { follow(t, unit).withMember(member) })
	}
	t.Run("socket", func(t *testing.T) {
		f := follow(t, "app.service")
		f.shell("systemctl enable app.socket")
		f.job(true)
		f.listens("[::]:8000")
		f.job(false, "app.socket")
		f.shell("systemctl is-active app.socket")
		f.job(false)
		f.shell("! systemctl is-active app.socket")
	})
	t.Run("loopback", func(t *testing.T) {
		f := follow(t, "local.service")
		f.job(true)
		f.listens("127.0.0.1:8001")
		f.job(false)
	})
	t.Run("frozen", func(t *testing.T) { follow(t, "frozen.service").freezes() })
	t.Run("wrapper", func(t *testing.T) {
		f := follow(t, "wrapper.service")
		f.job(true)
		time.Sleep(15 * time.Second) // its process counts as a daemon 5 s after the watch, which may be slow, has first seen it
		f.becomes("running", func(s systemd.State) bool { return s.Running() && !s.Emptied })
		f.shell("systemctl kill wrapper")
		f.becomes("emptied", func(s systemd.State) bool { return s.Emptied })
		f.job(false)
		f.becomes("clean", func(s systemd.State) bool { return isClean(s) && !s.Emptied })
	})
	t.Run("mount", func(t *testing.T) {
		f := follow(t, "media.mount")
		f.shell("sleep 1; mount -t tmpfs tmpfs /media")
		f.becomes("running", systemd.State.Running)
		f.job(false)
	})
}

func (f *followed) withMember(member string) {
	f.job(true)
	if systemd.IsTrigger(f.unit) {
		f.shell("timeout 10 sh -c 'until systemctl is-active " + member + "; do sleep 0.05; done'")
	} else {
		f.shell("systemctl is-active " + member)
		f.becomes("running", systemd.State.Running)
		f.shell("systemctl kill -s KILL " + member)
		f.becomes("failed, and not clean", func(s systemd.State) bool {
			return strings.Contains(s.String(), member+" is failed") && !isClean(s)
		})
		f.job(true)
	}
	f.job(false)
	f.shell("test $(systemctl is-active " + member + ") = inactive")
	f.becomes("clean", isClean)
	f.shell("systemctl start " + member)
	f.becomes("dirty", func(s systemd.State) bool { return s.Stopped() && s.Remains.Unit == member })
	f.job(false)
	f.becomes("clean", isClean)
}
