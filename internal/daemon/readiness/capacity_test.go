package readiness

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/diag"
)

func TestWarnsOnlyWhenLittleIsLeft(t *testing.T) {
	for name, c := range map[string]struct {
		usage
		want string
	}{
		"unknown":             {usage{}, ""},
		"large disk at 95 %":  {usage{bytes: pool{5 << 30, 100 << 30}}, ""},
		"small empty disk":    {usage{bytes: pool{7 << 20, 8 << 20}}, ""},
		"full disk":           {usage{bytes: pool{100 << 20, 100 << 30}}, "df -h /data"},
		"inodes":              {usage{inodes: pool{10, 65536}}, "df -i /data"},
		"descriptors":         {usage{descriptors: poolOf(1000, 1024)}, "LimitNOFILE"},
		"conntrack half full": {usage{conntrack: poolOf(500, 1000)}, ""},
		"conntrack overfull":  {usage{conntrack: poolOf(1001, 1000)}, "nf_conntrack_max"},
	} {
		if got := strings.Join(diag.Lines(c.warnings("/data")), "; "); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestSampleMeasuresThisProcess(t *testing.T) {
	if u := sample(t.TempDir()); u.bytes.total == 0 || u.descriptors.free == 0 || u.descriptors.free >= u.descriptors.total {
		t.Errorf("%+v", u)
	}
}
