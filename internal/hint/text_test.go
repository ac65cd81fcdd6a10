package hint_test

import (
	"os/exec"
	"strings"
	"testing"
	"unicode"

	"github.com/vipd/vipd/internal/hint"
)

func TestAShellReadsAQuotedWordUnchanged(t *testing.T) {
	for _, word := range []string{"", "/etc/vipd/a.sh", "my scripts/n", "it's", "$(id) `id` *", "~", "脚本", "a\x1b[31m'\\1\n", "\xff\u202e"} {
		quoted := hint.Quote(word)
		got, err := exec.Command("bash", "-c", "printf '[%s]' "+quoted).Output()
		if err != nil || string(got) != "["+word+"]" {
			t.Errorf("Quote(%q) = %s, which bash reads as %q, %v", word, quoted, got, err)
		}
		if strings.ContainsFunc(quoted, func(r rune) bool { return !unicode.IsPrint(r) }) {
			t.Errorf("Quote(%q) = %q is not printable", word, quoted)
		}
	}
	if got := hint.Quote("/etc/vipd/a.sh"); got != "/etc/vipd/a.sh" {
		t.Errorf("an ordinary path becomes %s", got)
	}
}

func TestLookalike(t *testing.T) {
	for r, want := range map[rune]rune{'：': ':', '１': '1', '｛': '{', '“': '"', '’': '\'', '–': '-', '。': '.', '【': '[', '"': 0, 'é': 0, '主': 0} {
		if got, ok := hint.Lookalike(r); got != want || ok != (want != 0) {
			t.Errorf("Lookalike(%q) = %q, %t, want %q", r, got, ok, want)
		}
	}
}
