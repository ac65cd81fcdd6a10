package display

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func TestCauseIsTheLastLineThatSaysSo(t *testing.T) {
	for log, want := range map[string]string{
		"": "",
		"[emerg] unknown directive \"lisen\"\nconfiguration file test failed\n":          "[emerg] unknown directive \"lisen\"",
		"[ALERT] parsing [/etc/h.cfg:37]: unknown keyword\n[ALERT] Fatal errors found\n": "[ALERT] parsing [/etc/h.cfg:37]: unknown keyword",
		"[warn] old directive in /etc/n.conf:3\n[emerg] bind() failed\n":                 "[emerg] bind() failed",
		"starting\nno such file\n": "no such file",
	} {
		if got := Cause(log); got != want {
			t.Errorf("%q: got %q", log, got)
		}
	}
}

func TestAbridgeKeepsBothEndsAndWholeWords(t *testing.T) {
	const nginx = `nginx: [emerg] SSL_CTX_use_PrivateKey("/etc/letsencrypt/live/www.example.org/privkey.pem") failed ` +
		`(SSL: error:05800074:x509 certificate routines::key values mismatch)`
	long := strings.Repeat("x", 200)
	for message, want := range map[string]string{
		nginx: "nginx: [emerg] … failed (SSL: error:05800074:x509 certificate routines::key values mismatch)",
		"GET http://host/?token=" + long + " refused": "GET … refused",
		"a" + strings.Repeat(" ", 200) + "b":          "a b",
		"cannot read " + long:                         "cannot read …",
	} {
		if got := Abridge(message, CauseWidth); got != want || utf8.RuneCountInString(got) > CauseWidth {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
