package agent

import "testing"

func TestFailureOfAHolderCheckNamesWhatHasFailed(t *testing.T) {
	for result, want := range map[string]string{
		"web.service: failed":              "web.service is failed",
		"web.service=127.0.0.1:80: frozen": "the liveness check of web.service failed: frozen",
		"api: refused":                     "the service check failed: api: refused",
	} {
		if got := (Policy{Items: "db.service web.service"}).describeFailure(result); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
