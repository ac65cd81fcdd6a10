package config

import "testing"

func TestWhatMayBeSecretIsTakenOutOfATextAndNothingElse(t *testing.T) {
	c, err := parse("/etc/vipd/vipd.yaml", []byte(`
node: {address: 10.11.12.4}
vip: {interface: eth0, addresses: [198.51.100.126]}
checks:
  - {name: db, script: [/etc/vipd/db.sh, --user, vipd, --password, 'hunter"2']}
  - {name: web, http: {url: "http://127.0.0.1/healthz?token=abc"}}
hooks: {notify: /etc/vipd/notify.sh apache2 api_key=xyzzy, master: [/etc/vipd/master.sh, --token, '', --auth=no]}
`), "vm1")
	if err != nil {
		t.Fatal(err)
	}
	redact := c.Redact()
	for text, want := range map[string]string{
		`exit status 1 (/etc/vipd/notify.sh apache2 api_key=xyzzy INSTANCE vipd MASTER 100)`: `exit status 1 (/etc/vipd/notify.sh … INSTANCE vipd MASTER 100)`,
		`{"error":"/etc/vipd/db.sh --user vipd --password hunter\"2: exit status 1"}`:        `{"error":"/etc/vipd/db.sh …: exit status 1"}`,
		`{"line":"cannot log in as vipd with hunter\"2"}`:                                    `{"line":"cannot log in as vipd with …"}`,
		`no host has answered`:                               `no host has answered`,
		`xyzzy is not the key of apache2`:                    `… is not the key of apache2`,
		`GET http://127.0.0.1/healthz?token=abc: status 500`: `GET http://127.0.0.1/healthz?…: status 500`,
	} {
		if got := redact(text); got != want {
			t.Errorf("%s became %s, want %s", text, got, want)
		}
	}
}

func TestQueriesOfUnknownURLsAreRedacted(t *testing.T) {
	redact := new(Config).Redact()
	for text, want := range map[string]string{
		"web: GET http://h/p?a=1&key=marker: refused":             "web: GET http://h/p?…: refused",
		`{"reason":"GET https://h/?a=1\u0026key=marker","n":"1"}`: `{"reason":"GET https://h/?…","n":"1"}`,
		"GET http://h/?…: refused":                                "GET http://h/?…: refused",
		"is http://h/ up? see (http://h/?marker).":                "is http://h/ up? see (http://h/?…).",
	} {
		if got := redact(text); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
