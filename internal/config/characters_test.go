package config

import (
	"errors"
	"strings"
	"testing"
	"unicode/utf16"
)

const typedFile = `node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [10.11.12.20, 10.11.12.21]
checks:
  - name: web
    script: /usr/bin/curl -f 127.0.0.1
  - name: db
    process: mysqld
detect: 1s
`

func problemsOf(text string) []Problem {
	_, err := Vet("-", strings.NewReader(text))
	if all, ok := errors.AsType[*Errors](err); ok {
		return all.Problems
	}
	return nil
}

func TestAMistypedCharacterGetsOneMessageWithItsLine(t *testing.T) {
	for _, test := range []struct {
		ascii, typed, code string
		line               int
	}{
		{"node:", "node：", "U+FF1A", 1},
		{"address: ", "address：", "U+FF1A", 2},
		{"interface:", "interface：", "U+FF1A", 4},
		{"detect: ", "detect：", "U+FF1A", 11},
		{":", "：", "U+FF1A", 1},
		{"12.4", "12。4", "U+3002", 2},
		{", ", "，", "U+FF0C", 5},
		{"[", "【", "U+3010", 5},
		{"1s", "１s", "U+FF11", 11},
		{"- name: web", "– name: web", "U+2013", 7},
		{"-f", "–f", "U+2013", 8},
		{"mysqld", "“mysqld”", "U+201C", 10},
		{"mysqld", "mysqld ＃数据库", "U+FF03", 10},
		{"  ", "\u3000", "U+3000", 2},
		{" ", "\u00a0", "U+00A0", 2},
		{"\n", " # \xd6\xd0\xce\xc4\n", "not UTF-8", 1},
	} {
		got := problemsOf(strings.ReplaceAll(typedFile, test.ascii, test.typed))
		if len(got) != 1 || got[0].Line != test.line || !strings.Contains(got[0].Message, test.code) {
			t.Errorf("%q for %q: want one problem with %s in line %d, got %v", test.typed, test.ascii, test.code, test.line, got)
		}
	}
}

func TestChineseTextIsNoMistake(t *testing.T) {
	text := strings.Replace(typedFile, "process: mysqld", `http: {url: "http://127.0.0.1/？", body: “状态：正常”} # 注释：“数据库”`, 1) + "hooks: {notify: /opt/脚本（新）/a.sh}\n"
	if got := problemsOf(text); got != nil {
		t.Errorf("got %v", got)
	}
	if got := problemsOf(strings.Replace(text, "1s", "1", 1)); len(got) != 1 || !strings.Contains(got[0].Message, "no unit") {
		t.Errorf("another mistake is reported as %v", got)
	}
}

// inUTF16 returns text in both byte orders.
func inUTF16(text string) [][]byte {
	var little, big []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		little, big = append(little, byte(unit), byte(unit>>8)), append(big, byte(unit>>8), byte(unit))
	}
	return [][]byte{little, big}
}

func TestAByteOrderMarkSaysHowToReadTheFile(t *testing.T) {
	for _, data := range inUTF16("\ufeff" + typedFile + "# 主机\r\n") {
		if got := problemsOf(string(data)); len(got) > 0 {
			t.Errorf("%q…: got %v", data[:4], got)
		}
	}
}

func TestUTF16WithoutAMarkGetsOneMessage(t *testing.T) {
	for _, data := range inUTF16(typedFile) {
		if got := problemsOf(string(data)); len(got) != 1 || got[0].Hint != "save the file as UTF-8" {
			t.Errorf("%q…: got %v", data[:4], got)
		}
	}
}

func TestTheNumberOfProblemsIsLimited(t *testing.T) {
	got := problemsOf(strings.Replace(typedFile, "[", "["+strings.Repeat("a,", 12_000), 1))
	if len(got) != maxProblems+1 || got[maxProblems].Message != "11980 more problems are not shown" {
		t.Errorf("got %d problems", len(got))
	}
}
