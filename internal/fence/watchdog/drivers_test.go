package watchdog

import (
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
)

func TestTimeoutCountsTwiceUnlessTheDriverIsKnownToKeepIt(t *testing.T) {
	for identity, want := range map[string]int{
		"Software Watchdog": 10, "i6300ESB timer": 10, "SP5100 TCO timer": 10,
		"iTCO_wdt": 20, "wdat_wdt": 20, "SBSA Generic Watchdog": 20,
		"": 10, // ipmi_watchdog has no attributes
	} {
		host := &System{Root: machine(t, map[string]string{attributes + "identity": identity + "\n"})}
		if got := host.LatestReset(Settings{device, 10 * time.Second}); got != time.Duration(want)*time.Second {
			t.Errorf("%s: got %s", identity, got)
		}
	}
}

func TestNoteThatPromisesTooMuchMatchesNoSettings(t *testing.T) {
	host := &System{Instance: "a", Root: machine(t, map[string]string{attributes + "identity": "iTCO_wdt\n"})}
	settings := Settings{device, time.Second}
	for actual, matches := range map[time.Duration]bool{0: true, time.Second: false, 2 * time.Second: true} {
		err := host.Save(Note{Settings: settings, Actual: actual})
		n := host.Load()
		if err != nil || (n.Settings == settings) != matches || n.Device != device || n.Actual != actual {
			t.Errorf("with %s: got %+v, %v", actual, n, err)
		}
	}
}

func TestPretimeoutDoesNotComeBeforeTheTimeout(t *testing.T) {
	for name, c := range map[string]struct {
		pretimeout int32
		fixed      bool
		want       int32
	}{"none": {0, true, 10}, "hpwdt": {9, false, 10}, "one that stays": {3, true, 13}} {
		var timeout int32
		got, err := setTimeout(func(request uintptr, value int32) (int32, error) {
			switch {
			case request == unix.WDIOC_SETTIMEOUT:
				timeout = value
			case request == unix.WDIOC_GETPRETIMEOUT:
				return c.pretimeout, nil
			case c.fixed:
				return 0, unix.EINVAL
			default:
				c.pretimeout = value
			}
			return value, nil
		}, device, 10*time.Second)
		if err != nil || got != time.Duration(c.want)*time.Second || timeout != c.want || timeout-c.pretimeout != 10 {
			t.Errorf("%s: got %s, %v; the driver has %d s and %d s", name, got, err, timeout, c.pretimeout)
		}
	}
}

func TestTimeoutThatTheDriverRefusesIsAnError(t *testing.T) {
	for name, c := range map[string]struct {
		seconds    int32
		err        error
		pretimeout int32
	}{"an error": {10, unix.EINVAL, 0}, "beside a pretimeout": {10, unix.EINVAL, 3}, "no timeout": {0, nil, 0}} {
		var calls []uintptr
		_, err := setTimeout(func(request uintptr, _ int32) (int32, error) {
			if request == unix.WDIOC_GETPRETIMEOUT {
				return c.pretimeout, nil
			}
			calls = append(calls, request)
			return c.seconds, c.err
		}, device, 10*time.Second)
		if want := 1 + int(min(c.pretimeout, 1)); err == nil || !strings.Contains(err.Error(), "refuses a timeout") || len(calls) != want {
			t.Errorf("%s: got %v after the requests %x", name, err, calls)
		}
	}
}

func TestLegacyDriverIsUsableOnlyAsAnIPMIThatResets(t *testing.T) {
	for _, c := range []struct{ action, nowayout, want string }{
		{"reset", "N", ""},
		{"power_cycle", "N", ""},
		{"none", "N", "action=reset"},
		{"reset", "Y", "nowayout=0"},
		{"", "", "old driver"},
	} {
		files := map[string]string{ipmiParameters + "action": c.action, ipmiParameters + "nowayout": c.nowayout}
		err := (&System{Root: machine(t, files)}).legacyFlaw(device)
		if got := hint.Text(err); !strings.Contains(got, c.want) || (err == nil) != (c.want == "") {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
