//go:build integration

package lab

import (
	"os"
	"testing"
	"time"

	"github.com/vipd/vipd/test/debian"
	"github.com/vipd/vipd/test/tier"
)

// frozenUnit restarts by itself, as that of HAProxy does. Its test starts it more often than systemd would allow.
const frozenUnit = `[Unit]
StartLimitIntervalSec=0
[Service]
ExecStart=sh -c 'sleep infinity; true'
ExecStop=true
Restart=always
`

// freezes stops the unit's processes in both ways. Each time it must count as frozen, stop with or without a kill, and
// start again.
func (f *followed) freezes() {
	for _, c := range []struct {
		command string
		kills   bool
	}{
		{"systemctl kill -s STOP frozen", true},
		{"systemctl freeze frozen", true},
		{"systemctl freeze frozen", false},
	} {
		f.job(true)
		groups, err := f.ControlGroups(f.Context(), f.unit)
		isFrozen := func() (bool, error) { return f.IsFrozen(f.Context(), groups, 50*time.Millisecond), err }
		if frozen, _ := isFrozen(); frozen {
			f.Fatal("a running unit counts as frozen")
		}
		f.shell("sleep 0.2; " + c.command) // the shell must have started its child
		if err := WaitFor(long, isFrozen); err != nil {
			f.Fatalf("after %s, the groups %q are not frozen: %v", c.command, groups, err)
		}
		if c.kills {
			if err := f.Kill(f.Context(), f.unit); err != nil {
				f.Fatal(err)
			}
		}
		f.job(false)
	}
	f.job(true)
	f.job(false)
}

const debian13Script = `set -e
mkdir -p "$(dirname "$1")"
debootstrap --variant=minbase --include=systemd,dbus trixie "$1.part"
mv "$1.part" "$1"
`

// The systemd of Debian 13 refuses to stop a frozen unit, unlike that of Debian 12.
func TestFrozenUnitIsStoppedOnDebian13(t *testing.T) {
	tier.Verify(t)
	if os.Getenv("LAB_BOOTED") != "" {
		follow(t, "frozen.service").freezes()
		return
	}
	root, err := debian.Root(t.Context(), debian13Script, debian.DefaultCache(), t.Output())
	if err != nil {
		t.Fatal(err)
	}
	runBootedFrom(t, root, map[string]string{"frozen.service": frozenUnit}, "")
}
