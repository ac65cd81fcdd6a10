package keepalived

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

// keywordFile has a place for a line in each block. Its own lines need no review.
const keywordFile = `<top>
global_defs {
<global_defs>
}
vrrp_script s {
script /bin/s
<vrrp_script>
}
vrrp_script other {
script /bin/other
}
vrrp_track_process p {
<vrrp_track_process>
process p
}
vrrp_track_process q {
process q
}
track_file f {
<track_file>
file /run/f
weight 0
<track_file_end>
}
track_file g {
file /run/g
weight 0
}
vrrp_sync_group G {
<vrrp_sync_group>
group { B }
}
vrrp_instance A {
interface eth0
virtual_ipaddress {
10.0.0.100 <address>
}
track_script { s }
track_process { p }
track_file { f }
<vrrp_instance>
}
vrrp_instance B {
virtual_router_id 2
virtual_ipaddress { fd00::1 }
}
`

// importWith imports keywordFile with lines in one block. It returns all that it has written, and the lines to review.
func importWith(t *testing.T, block, lines string) (files string, todo []string) {
	t.Helper()
	text := strings.Replace(keywordFile, "<"+block+">", strings.ReplaceAll(lines, "; ", "\n"), 1)
	for _, place := range []string{
		"top", "global_defs", "vrrp_script", "vrrp_track_process", "track_file", "track_file_end",
		"vrrp_sync_group", "address", "vrrp_instance",
	} {
		text = strings.Replace(text, "<"+place+">", "", 1)
	}
	r := importTexts(t, text)
	for _, f := range slices.Concat(r.Files, r.Balancers) {
		files += oneLine(f)
	}
	report := fmt.Sprint(r.Lines)
	if strings.Contains(report, "does not know") || strings.Contains(report, "unknown keyword") ||
		strings.Contains(report, "wrong block") {
		t.Errorf("%s: %s: a keyword is not known: %s", block, lines, report)
	}
	return files, slices.DeleteFunc(r.Todo, func(todo string) bool { return strings.HasPrefix(todo, "only one host") })
}

func TestEveryKeywordIsTheSameConvertedOrMarked(t *testing.T) {
	tier.CI(t)
	table, block := testkit.Read(t, "testdata/keywords.txt"), ""
	plain, plainTodo := importWith(t, "top", "")
	for row := range strings.Lines(table) {
		want, lines, _ := strings.Cut(strings.TrimSpace(row), " ")
		switch {
		case want == "" || want[0] == '#':
			continue
		case want[0] == '[':
			block = strings.Trim(want, "[]")
			continue
		}
		context, line, found := strings.Cut(strings.TrimSpace(lines), " | ")
		if !found {
			context, line = "", context
		}
		before, oldTodo := plain, plainTodo
		if context != "" {
			before, oldTodo = importWith(t, block, context)
		}
		after, todo := importWith(t, block, strings.TrimPrefix(context+"; "+line, "; "))
		got := "same"
		if len(todo) > len(oldTodo) {
			got = "marked"
		} else if after != before {
			got = "converted"
		}
		if got != want {
			t.Errorf("%s: %s: %s, want %s: %q", block, lines, got, want, todo)
		}
	}
	listed := strings.Fields(strings.ReplaceAll(table, ";", " "))
	known := strings.Fields(imported)
	for keyword := range reasons() {
		known = append(known, keyword)
	}
	for _, keyword := range known {
		if !slices.Contains(listed, keyword) {
			t.Errorf("testdata/keywords.txt lacks %s", keyword)
		}
	}
}
