package keepalived

import (
	"fmt"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

const usualInstance = "vrrp_instance V {\ninterface eth0\nvirtual_ipaddress {\n10.0.0.1\n}\n"

// largeFile is a file that repeats one kind of line.
type largeFile struct {
	before, repeated, after string
	size                    int    // how often
	refusal                 string // "" if it is imported
}

func (f largeFile) hosts(repeats int) []Host {
	text := []byte(f.before)
	for i := 1; i <= repeats; i++ {
		text = fmt.Appendf(text, f.repeated, i)
	}
	return []Host{{Input{"a.conf", append(text, f.after...)}, "10.0.0.4"}}
}

func (f largeFile) check(t *testing.T, r *Result, err error) {
	t.Helper()
	switch {
	case f.refusal == "" && err != nil:
		t.Error(err)
	case f.refusal == "" && len(r.Files) == 0:
		t.Error("the result has no file")
	case f.refusal != "" && (err == nil || !strings.Contains(err.Error(), f.refusal) || hint.Of(err) == ""):
		t.Errorf("got %v, want %q and a hint", err, f.refusal)
	}
}

func TestImportOfALargeFileTakesLinearTime(t *testing.T) {
	tier.CI(t)
	const usual = usualInstance
	for name, f := range map[string]largeFile{
		"unknown words": {usual + "}\n", "virtual_ipadres%d\n", "", 16000, ""},
		"instances": {
			usual + "}\n", "vrrp_instance V%d {\npriority %[1]d\nvirtual_router_id %[1]d\nvirtual_ipaddress {\n10.0.0.1\n}\n}\n",
			"", 3200, "one file can have 32 groups",
		},
		"same instances": {usual + "}\n", "vrrp_instance V%d {\nvirtual_ipaddress {\n10.0.0.1\n}\n}\n", "", 3200, ""},
		"groups":         {usual + "}\n", "vrrp_sync_group %d {\ngroup {\nV\n}\n}\n", "", 3200, ""},
		"priorities":     {usual, "priority %d\n", "}", 9600, ""},
		"tracked":        {usual + "track_interface {\n", "a%d\n", "}\n}", 3200, ""},
		"other family":   {usual + "virtual_ipaddress {\n", "::%x\n", "}\n}", 9600, ""},
		"addresses":      {usual + "virtual_ipaddress_excluded {\n", "fd00::%x\n", "}\n}", 9600, "too many VIPs"},
		"notify":         {usual, "notify /bin/a%d\n", "}", 9600, ""},
		"routes":         {usual + "virtual_routes {\n", "10.0.0.0/8 dev a%[1]d metric %[1]d\n", "}\n}", 3200, ""},
		"hosts":          {usual + "}\n", "@vm%d a\n", "", 9600, ""},
		"variables":      {"$a=1234567890\n" + usual, "$a%d=$a$a\n", "}", 9600, ""},
	} {
		t.Run(name, func(t *testing.T) {
			var r *Result
			var err error
			testkit.Linear(t, f.size, func(n int) func() {
				hosts := f.hosts(n)
				return func() { r, err = Import(hosts, Options{Read: Files}) }
			})
			f.check(t, r, err)
		})
	}
}

func TestImportRefusesAResultThatIsTooLarge(t *testing.T) {
	tier.CI(t)
	f := largeFile{usualInstance + "track_interface {\n", "a%014d\n", "}\n}", 20_000, "larger than 1 MiB"}
	r, err := Import(f.hosts(f.size), Options{Read: Files})
	f.check(t, r, err)
}
