package store

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/hint"
)

func TestAURLNamesAPlace(t *testing.T) {
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("token = "+NewToken([32]byte{}).Text()), 0o600); err != nil {
		t.Fatal(err)
	}
	tests := []struct{ location, file, base, err string }{
		{"azure://shop/vipd", "", "https://shop.blob.core.windows.net/vipd/", ""},
		{"azure://shop/vipd/a/b/", "", "https://shop.blob.core.windows.net/vipd/a/b/", ""},
		{"azure://shop.blob.core.chinacloudapi.cn/vipd", "", "https://shop.blob.core.chinacloudapi.cn/vipd/", ""},
		{"azure://shop/vipd?endpoint=http://127.0.0.1:10000/shop/", "", "http://127.0.0.1:10000/shop/vipd/", ""},
		{"azure://shop", "", "", "is not the URL of a store"},
		{"azure://shop/vipd?region=x", "", "", `no parameter "region"`},
		{"s3://shop?region=eu-central-1", "", "https://shop.s3.eu-central-1.amazonaws.com/", ""},
		{"s3://shop/a?region=cn-north-1", "", "https://shop.s3.cn-north-1.amazonaws.com.cn/a/", ""},
		{"s3://shop?region=eusc-de-east-1", "", "https://shop.s3.eusc-de-east-1.amazonaws.eu/", ""},
		{"s3://shop.example.com?region=eu-central-1", "", "https://s3.eu-central-1.amazonaws.com/shop.example.com/", ""},
		{"s3://shop/a?endpoint=https://s3.example.com", "", "https://s3.example.com/shop/a/", ""},
		{"s3://shop/a?endpoint=https://s3.example.com:9000&style=host", "", "https://shop.s3.example.com:9000/a/", ""},
		{"s3://shop", "", "", "names no region"},
		{"s3://shop?endpoint=example.com", "", "", "is not the URL of a server"},
		{"s3://shop?region=x&style=virtual", "", "", `style "virtual" is not known`},
		{"s3://shop/a%20b?region=x", "", "", "is not the URL of a store"},
		{"vipd://w.example.com/shop", token, "https://w.example.com:7610/shop/", ""},
		{"vipd://[2001:db8::1]:443/shop", token, "https://[2001:db8::1]:443/shop/", ""},
		{"vipd://w.example.com/shop", "", "", "needs a token"},
		{"vipd://w.example.com", token, "", "is not the URL of a store"},
		{"https://shop.blob.core.windows.net/vipd", "", "", "is not the URL of a store"},
		{"shop", "", "", "is not the URL of a store"},
	}
	for _, test := range tests {
		s, err := Open(test.location, test.file)
		switch {
		case test.err != "":
			if err == nil || !strings.Contains(err.Error(), test.err) || hint.Of(err) == "" {
				t.Errorf("%s: got %v (hint: %s), want %q", test.location, err, hint.Of(err), test.err)
			}
		case err != nil:
			t.Errorf("%s: %v", test.location, err)
		case s.base != test.base:
			t.Errorf("%s: got %s, want %s", test.location, s.base, test.base)
		}
	}
}

func TestAKeyFileIsReadOrExplained(t *testing.T) {
	tests := map[string]struct {
		text string
		mode os.FileMode
		err  string
	}{
		"a key":            {"# ours\n[default]\n azure_account_key = a2V5\n\n", 0o600, ""},
		"saved on Windows": {"\ufeffazure_account_key=a2V5\r\n", 0o600, ""},
		"profiles of AWS": {
			"[other]\naws_access_key_id=x\nrole_arn=y\n; ours\n[default]\naws_access_key_id=a\naws_secret_access_key=b\nregion = eu-central-1",
			0o600,
			"",
		},
		"no default profile": {"[a]\naws_access_key_id=a\n[b]\naws_access_key_id=b", 0o600, "line 4 of"},
		"nothing":            {"", 0o400, ""},
		"open to others":     {"azure_account_key=a2V5", 0o640, "has mode 0640"},
		"another name":       {"azure_account_key=a2V5\nkey=a", 0o600, "line 2 of"},
		"no value":           {"azure_account_key", 0o600, "line 1 of"},
		"twice":              {"azure_account_key=a2V5\nazure_account_key=a2V5", 0o600, "line 2 of"},
		"half a key":         {"azure_account_key=a2V", 0o600, "is not whole"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "witness.key")
			if err := os.WriteFile(file, []byte(test.text), test.mode); err != nil {
				t.Fatal(err)
			}
			_, err := Open("azure://shop/vipd", file)
			if test.err == "" && err != nil || test.err != "" && (err == nil || !strings.Contains(err.Error(), test.err) || hint.Of(err) == "") {
				t.Errorf("got %v (hint: %s), want %q", err, hint.Of(err), test.err)
			}
		})
	}
	if _, err := Open("azure://shop/vipd", "/nowhere"); err == nil || hint.Of(err) == "" {
		t.Errorf("a file that is not there: got %v (hint: %s)", err, hint.Of(err))
	}
}

func TestATokenIsReadBack(t *testing.T) {
	want := NewToken([32]byte{7})
	whole := want.Text()
	for _, text := range []string{whole, whole + "\n", whole[:40] + "\r\n" + whole[40:]} {
		if got, err := ParseToken(text); err != nil || got != want {
			t.Errorf("%q: got another token, or %v", text, err)
		}
	}
	for _, text := range []string{"", "vipd1.", want.Text()[1:], want.Text() + "A", strings.TrimSuffix(want.Text(), want.Text()[40:])} {
		if _, err := ParseToken(text); err == nil || strings.Contains(err.Error(), text) && text != "" {
			t.Errorf("%q: got %v", text, err)
		}
	}
}
