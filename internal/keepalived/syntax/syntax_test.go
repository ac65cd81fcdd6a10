package syntax

import (
	"errors"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/hint"
)

// flatten returns the statements as one line: words are joined by |, statements by ;.
func flatten(block []*Statement) string {
	var all []string
	for _, s := range block {
		text := strings.Join(s.Words, "|")
		if len(s.Block) > 0 {
			text += "{" + flatten(s.Block) + "}"
		}
		all = append(all, text)
	}
	return strings.Join(all, ";")
}

func parse(text string) (*Config, error) {
	include := func(_, pattern string) ([]File, error) { return []File{{pattern, []byte("from " + pattern)}}, nil }
	return Parse(File{"a.conf", []byte(text)}, Options{ID: "vm1", Include: include})
}

func TestLinesAreReadAsKeepalivedReadsThem(t *testing.T) {
	for _, test := range []struct{ name, text, want string }{
		{"comments", "a 1 # x\n! y\nb 2!z", "a|1;b|2"},
		{"escaped and quoted comment marks", `a \#1 "b # c" 'd #e'`, "a|#1|b # c|'d"},
		{"UTF-16", "\xff\xfea\x00 \x00b\x00", "a|b"},
		{"BOM and CRLF", "\ufeffa {\r\nb\r\n}\r\n", "a{b}"},
		{"braces within a line", `a{b 1}c "{"`, "a{b|1};c|{"},
		{"a quote in a password", "a {\nauth_pass a'b\"c\nd\n}", "a{auth_pass|a'b|c;d}"},
		{"a closing brace in a password", "a {\nb {\nauth_pass x}y\n}\nc\n}", "a{b{auth_pass|x};y};c"},
		{"an opening brace in a password", "a {\nauth_pass x{y\n}\nc", "a{auth_pass|x;y};c"},
		{"a missing last brace", "a {\nb", "a{b}"},
		{"conditions", "@vm1 a\n@vm2 b\n@^vm1 c\n@^vm2 d", "a;d"},
		{"a conditional definition", "$P=1\n@vm1 $P=2\n@vm2 $P=3\na $P", "a|2"},
		{"a name needs an end", "$A=1\na $A ${A}x $A/24 \"$A\"", "a|1|1x|$A/24|$A"},
		{"values are bound late", "$A=$B\n$B=1\na $A\n$B=2\na $A", "a|1;a|2"},
		{"an empty variable", "$A=\na $A b", "a|b"},
		{"a multi-line variable", "$V= \\\n a { \\ \n # c\n $X=1 \\\n b $X \\\n }\n$V", "a{b|1}"},
		{"predefined variables", `a ${_INSTANCE} "${_HASH}" ${_PWD}/x`, "a|vm1|#|/etc/keepalived/x"},
		{"random values", "$N=9\na ${_RANDOM 1 ${N}} ${_RANDOM 32765} $_RANDOM", "a|5|32766|16383"},
		{"sequences", "$N=2\n~SEQ(i, $N) a $i\n~SEQ(i, 9, -4, 1) b $i\n~SEQx(i, 9, 10) c $i", "a|1;a|2;b|9;b|5;b|1;c|9;c|a"},
		{"nested loops", "~SEQ(i, 1, 2) ~LST(j, x, y) a ${i}${j}", "a|1x;a|1y;a|2x;a|2y"},
		{"a list of pairs", "~LST({i, j}, {1, x}, {2, y}) a $i $j", "a|1|x;a|2|y"},
		{"includes", "a {\ninclude {x,y}.conf\n}\nincluder z", "a{from|x.conf;from|y.conf};from|z"},
		{"remarks after //", "a 1 //间隔（秒），\"{{\n// \xd6\xd0：", "a|1|//间隔（秒），|{{;//|\uFFFD："},
		{"Chinese text", "a \"主机：一\" # 注释：\xd6\xd0", "a|主机：一"},
	} {
		c, err := parse(test.text)
		if err != nil {
			t.Errorf("%s: %v", test.name, err)
		} else if got := flatten(c.Statements); got != test.want {
			t.Errorf("%s: got %s, want %s", test.name, got, test.want)
		} else if err := c.Blame(errPlain); !errors.Is(err, errPlain) {
			t.Errorf("%s: %v", test.name, err)
		}
	}
}

var errPlain = errors.New("plain")

func TestMistakesThatKeepalivedReadsPastAreNoted(t *testing.T) {
	for _, test := range []struct{ text, want, note string }{
		{"weight –20", "weight|–20", "a.conf:1:8: – (U+2013) looks like -"},
		{"a\u00a0b\u00a0", "a\u00a0b\u00a0", "a.conf:1:2: U+00A0"},
		{"a caf\xe9", "a|caf\uFFFD", "a.conf:1:6: this is not UTF-8"},
		{"a \"b\nc", "a|b;c", "a.conf:1:3: the quotes"},
		{"{\na", "a", "a.conf:1:1: this { belongs to no keyword"},
		{"vrrp_instance A\ninterface eth0\n}\nb", "vrrp_instance|A{interface|eth0};b", "a.conf:1:1: vrrp_instance has no opening brace"},
		{"a " + strings.Repeat("b", MaxLine) + "\nc", "c", "longer than 1023 bytes"},
	} {
		c, err := parse(test.text)
		if err != nil {
			t.Errorf("%.40q: %v", test.text, err)
		} else if got, blamed := flatten(c.Statements), c.Blame(errPlain); got != test.want || !strings.Contains(blamed.Error(), test.note) {
			t.Errorf("%.40q: got %s and %v, want %s and %s", test.text, got, blamed, test.want, test.note)
		}
	}
}

func TestWhatCannotBeReadIsRefusedWithItsPlace(t *testing.T) {
	for text, want := range map[string]string{
		"a\x00b\x00":                            "a zero byte",
		"priority ${P}":                         "not defined",
		"priority ${_ENV P}":                    "$_ENV is not in the file",
		"$A=$A\na $A":                           "substitutions",
		"$A=\\\nx \\\n$A\n$A":                   "nested",
		"~SEQ(i, 1, 0, 5) a":                    "not valid",
		"~SEQ(i, 999999999) a":                  "not valid",
		"~SEQ(i, 999) ~SEQ(j, 999) a":           "more than 50000 statements",
		"~SEQ(i, 9999) ~SEQ(j, 9999)":           "too large",
		"~SEQ(i, 2000) include x":               "more than 1000 includes",
		"a\nb ｛\nc ${P}":                        "a.conf:2:3: ｛ (U+FF5B) looks like {",
		"vrrp_instance A {\nvrrp_instance B {}": "a.conf:1:1: the braces of \"vrrp_instance\" are not closed before",
	} {
		if _, err := parse(text); err == nil || !strings.Contains(err.Error(), want) || hint.Of(err) == "" {
			t.Errorf("%.40q: got %v, want %s and a hint", text, err, want)
		}
	}
}
