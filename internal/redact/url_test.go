package redact

import "testing"

func TestHideKeepsAllButTheSecrets(t *testing.T) {
	for address, want := range map[string]string{
		"http://h/health":                   "http://h/health",
		"http://token:8080/auth/keycloak/x": "http://token:8080/auth/keycloak/x",
		"http://h/monkey/ready;full=1":      "http://h/monkey/ready;full=1",
		"http://h?a=1":                      "http://h?…",
		"http://h/h;token=a/b+c;full=1?a=1": "http://h/h;token=…;full=1?…",
		"http://[fd00::1]/API_KEY=abc":      "http://[fd00::1]/API_KEY=…",
		"http://h/h;jsessionid=abc":         "http://h/h;jsessionid=…",
		"http://h/h;password%3Dabc":         "http://h/h;password%3D…",
		"http://h/v1/access_token/abc/up":   "http://h/v1/access_token/…/up",
		"https://user:abc@h/":               "https://user:…@h/",
	} {
		if got := URL(address); got != want || URL(got) != got {
			t.Errorf("%s became %s, and then %s; want %s", address, got, URL(got), want)
		}
	}
}

func TestHideAllLeavesTheSentenceIntact(t *testing.T) {
	for text, want := range map[string]string{
		"GET http://h/h;token=abc: refused":             "GET http://h/h;token=…: refused",
		"GET http://h/h;token=abc; interval 1s":         "GET http://h/h;token=…; interval 1s",
		`{"a":"GET http://h/;key=a\u0026b","token":""}`: `{"a":"GET http://h/;key=…","token":""}`,
		"is it http://h/up?":                            "is it http://h/up?",
	} {
		if got := URLs(text); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
