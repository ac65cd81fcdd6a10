package watchdog

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/hint"
)

const (
	device     = "/dev/watchdog1"
	attributes = "sys/class/watchdog/watchdog1/"
)

// machine returns a root with an unused softdog, whose device is in fact /dev/null. A text that begins with "->" makes a link.
func machine(t *testing.T, changes map[string]string) string {
	t.Helper()
	root, files := t.TempDir(), map[string]string{
		device: "->/dev/null", "sys/dev/char/1:3": "->../../devices/virtual/watchdog/watchdog1", "dev/zero": "->/dev/zero",
		attributes + "nowayout": "0\n", attributes + "options": "0x8180\n", attributes + "state": "inactive\n", attributes + "identity": "Software Watchdog\n",
	}
	maps.Copy(files, changes)
	for name, text := range files {
		path := filepath.Join(root, name)
		err := os.MkdirAll(filepath.Dir(path), 0o755)
		if target, link := strings.CutPrefix(text, "->"); err == nil && link {
			err = os.Symlink(target, path)
		} else if err == nil {
			err = os.WriteFile(path, []byte(text), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func TestCheckNamesEachFlawWithItsRemedy(t *testing.T) {
	type files = map[string]string
	const loaded = "6,1,2,-;softdog: initialized. soft_noboot="
	const command = loaded + "0\n6,2,2,-;softdog:              soft_reboot_cmd="
	const unset = command + "<not set> soft_active_on_boot=0\n"
	const warm = command + "warm soft_active_on_boot=0\n"
	q35 := func(vendor, machine string) files {
		return files{
			attributes + "identity": "iTCO_wdt\n", attributes + "device": "->../../../devices/lpc/iTCO_wdt.1.auto",
			"sys/devices/lpc/iTCO_wdt.1.auto/uevent": "", "sys/devices/lpc/subsystem_vendor": vendor + "\n",
			"sys/class/dmi/id/product_version": machine + "\n",
		}
	}
	for name, c := range map[string]struct {
		files
		want string
	}{
		"a usable one":          {nil, ""},
		"no device":             {files{device: "->/nowhere"}, "modprobe softdog"},
		"another device":        {files{device: "->/dev/zero"}, "is not a watchdog"},
		"a path through a file": {files{device: "->/dev/null/x"}, "cannot use the watchdog"},
		"a file":                {files{device: "text"}, "is not a watchdog"},
		"nowayout":              {files{attributes + "nowayout": "1\n"}, "nowayout=0"},
		"no attributes":         {files{attributes + "nowayout": ""}, "CONFIG_WATCHDOG_SYSFS"},
		"no magic close":        {files{attributes + "options": "0x8080\n"}, "stops when vipd crashes"},
		"an older kernel":       {files{attributes + "options": ""}, ""},
		"another program":       {files{attributes + "state": "active\n", "proc/1/fd/0": "->/dev/null"}, "another program uses"},
		"systemd":               {files{attributes + "state": "active\n", "proc/1/fd/7": "->/dev/watchdog1"}, "systemd uses"},
		"this instance":         {files{attributes + "state": "active\n", "run/vipd/watchdog1.armed": `{"instance":"a"}`}, ""},
		"another instance":      {files{"run/vipd/watchdog1.armed": `{"instance":"b"}`}, "instance of vipd at b"},
		"soft_noboot":           {files{"dev/kmsg": loaded + "0\n" + loaded + "1\n"}, "soft_noboot"},
		"loaded again":          {files{"dev/kmsg": loaded + "1\n" + loaded + "0\n", "proc/cmdline": "softdog.soft_noboot=1"}, ""},
		"the command line":      {files{"proc/cmdline": "quiet softdog.soft_noboot=1"}, "soft_noboot"},
		"modprobe.d":            {files{"etc/modprobe.d/a.conf": "options softdog soft_margin=9 soft_noboot=1"}, "soft_noboot"},
		"a comment":             {files{"etc/modprobe.d/a.conf": "# options softdog soft_noboot=1"}, ""},
		"soft_reboot_cmd":       {files{"dev/kmsg": unset + warm}, "soft_reboot_cmd"},
		"an empty command":      {files{"dev/kmsg": command + " soft_active_on_boot=0\n"}, "soft_reboot_cmd"},
		"no command any more":   {files{"dev/kmsg": warm + unset}, ""},
		"a configured command":  {files{"etc/modprobe.d/a.conf": "options softdog soft-reboot-cmd=a"}, "reboot_cmd"},
		"an old q35":            {q35("0x1af4", "pc-q35-7.2"), "i6300esb"},
		"a q35 of unknown age":  {q35("0x1af4", "25.0.1"), "i6300esb"},
		"a new q35":             {q35("0x1af4", "pc-q35-8.0"), ""},
		"a newer q35":           {q35("0x1af4", "pc-q35-10.1"), ""},
		"a real iTCO":           {q35("0x1028", "Not Specified"), ""},
		"another driver's turn": {files{"dev/kmsg": loaded + "1\n", attributes + "identity": "i6300ESB timer\n"}, ""},
	} {
		err := (&System{Instance: "a", Root: machine(t, c.files)}).Check(device)
		if got := hint.Text(err); !strings.Contains(got, c.want) || (err == nil) != (c.want == "") || err != nil && hint.Of(err) == "" {
			t.Errorf("%s: got %q, want %q in it, and a hint", name, got, c.want)
		}
	}
}

func TestNoteBelongsToOneInstance(t *testing.T) {
	root := machine(t, nil)
	a, b := &System{Instance: "a", Root: root}, &System{Instance: "b", Root: root}
	for _, actual := range []time.Duration{0, time.Second} {
		if err := a.Save(Note{Device: device, Actual: actual}); err != nil || a.Load().Actual != actual {
			t.Fatalf("%v, %+v", err, a.Load())
		}
	}
	other := Note{Device: device}
	if err := b.Save(other); err == nil || b.Remove() != nil || b.Load().Device != "" || a.Load().Device != device {
		t.Errorf("b has taken the note: %v", err)
	}
	if err := a.Remove(); err != nil || b.Save(other) != nil {
		t.Errorf("the device is not free again: %v", err)
	}
}

func TestTimerLeavesNoNoteAfterAFailedStart(t *testing.T) {
	host := &System{Instance: "a", Root: machine(t, nil)}
	timer := New(host)
	if err := timer.Arm(Settings{device, time.Second}); err == nil || timer.Note().Actual != 0 {
		t.Errorf("/dev/null is armed: %+v", timer.Note())
	}
	if err := timer.Disarm(); err != nil || host.Load().Device != "" {
		t.Errorf("%v, %+v", err, host.Load())
	}
}
