package keepalived

import (
	"fmt"
	"strings"
	"testing"

	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/keepalived/internal/syntax"
)

// largeFiles returns, by name, hosts whose files repeat one kind of line up to a quarter of the size limit.
func largeFiles() map[string][]Host {
	const usual = "vrrp_instance V {\ninterface eth0\nvirtual_ipaddress {\n10.0.0.1\n}\n"
	kinds := map[string]struct{ before, repeated, after string }{
		"unknown words":  {usual + "}\n", "virtual_ipadres%d\n", ""},
		"instances":      {usual + "}\n", "vrrp_instance V%d {\npriority %[1]d\nvirtual_router_id %[1]d\nvirtual_ipaddress {\n10.0.0.1\n}\n}\n", ""},
		"same instances": {usual + "}\n", "vrrp_instance V%d {\nvirtual_ipaddress {\n10.0.0.1\n}\n}\n", ""},
		"groups":         {usual + "}\n", "vrrp_sync_group %d {\ngroup {\nV\n}\n}\n", ""},
		"priorities":     {usual, "priority %d\n", "}"},
		"tracked":        {usual + "track_interface {\n", "a%d\n", "}\n}"},
		"addresses":      {usual + "virtual_ipaddress {\n", "::%x\n", "}\n}"},
		"notify":         {usual, "notify /bin/a%d\n", "}"},
		"routes":         {usual + "virtual_routes {\n", "10.0.0.0/8 dev a%[1]d metric %[1]d\n", "}\n}"},
		"hosts":          {usual + "}\n", "@vm%d a\n", ""},
		"variables":      {"$a=1234567890\n" + usual, "$a%d=$a$a\n", "}"},
	}
	files := map[string][]Host{}
	for name, kind := range kinds {
		text := []byte(kind.before)
		for i := 1; len(text) < syntax.MaxSize/4; i++ {
			text = fmt.Appendf(text, kind.repeated, i)
		}
		files[name] = []Host{{Input{"a.conf", append(text, kind.after...)}, "10.0.0.4"}}
	}
	return files
}

func TestLargeFilesAreImportedOrRefusedWithAReason(t *testing.T) {
	refusals := map[string]string{"instances": "one file can have 32 groups", "tracked": "larger than 1 MiB"}
	for name, hosts := range largeFiles() {
		t.Run(name, func(t *testing.T) {
			r, err := Import(hosts, Options{Read: Files})
			switch want := refusals[name]; {
			case want == "" && err != nil:
				t.Error(err)
			case want == "" && len(r.Files) == 0:
				t.Error("the result has no file")
			case want != "" && (err == nil || !strings.Contains(err.Error(), want) || hint.Of(err) == ""):
				t.Errorf("got %v, want %q and a hint", err, want)
			}
		})
	}
}

// BenchmarkLargeFiles exposes nested loops over the lines, which would take minutes.
func BenchmarkLargeFiles(b *testing.B) {
	for name, hosts := range largeFiles() {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				_, _ = Import(hosts, Options{Read: Files}) // the test above checks the result
			}
		})
	}
}
