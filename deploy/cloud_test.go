package deploy

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

// exitsWith runs a cloud example, and compares its exit status.
func exitsWith(t *testing.T, want int, env string, command ...string) {
	t.Helper()
	cmd := exec.Command("/bin/sh", command...)
	cmd.Env = []string{"PATH=/usr/bin:/bin", env}
	if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != want || strings.Contains(string(out), "m4rker") {
		t.Errorf("%q: %s, want %d\n%s", command, cmd.ProcessState, want, out)
	}
}

func TestCloudExampleForAzure(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	write("hop", "none")
	write("az.sh", `cd `+dir+`
[ ! -e error ] || { cat error >&2; exit 1; }
case "$*" in
"network route-table route show "*"--resource-group rg --route-table-name rt --name vip "*) echo "Succeeded $(cat hop)" ;;
"network route-table route update --next-hop-type VirtualAppliance --next-hop-ip-address "*) echo "$8" >hop ;;
*) exit 2 ;;
esac
`)
	run := func(want int, self, verb string) {
		t.Helper()
		exitsWith(t, want, "STUB="+dir+"/az.sh", "-c", `az() { sh "$STUB" "$@"; }; . examples/cloud-azure.sh`, "sh", "rg", "rt", "vip", self, verb)
	}
	run(1, "10.0.0.4", "status")
	run(0, "10.0.0.4", "claim")
	run(0, "10.0.0.4", "status")
	run(1, "10.0.0.5", "status")
	write("error", "ERROR: (TooManyRequests)")
	run(75, "10.0.0.5", "claim")
	write("error", "ERROR: (AuthorizationFailed)")
	run(2, "10.0.0.4", "status")
}

func TestCloudExampleForHetzner(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/usr/bin/curl"); err != nil {
		t.Fatal("the example needs curl")
	}
	var server, failure atomic.Int64
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body struct{ Server int64 }
		switch request := r.Method + " " + r.URL.Path; {
		case failure.Load() != 0:
			http.Error(w, r.Header.Get("Authorization"), int(failure.Load()))
		case r.Header.Get("Authorization") != "Bearer m4rker":
			w.WriteHeader(http.StatusUnauthorized)
		case request == "GET /floating_ips/7":
			fmt.Fprintf(w, "{\"floating_ip\": {\n\"server\": %s,\n\"labels\": {\"server\": \"4\"}}}", strings.Replace(fmt.Sprint(server.Load()), "0", "null", 1))
		case request == "POST /floating_ips/7/actions/assign" && json.NewDecoder(r.Body).Decode(&body) == nil:
			server.Store(body.Server)
			w.WriteHeader(http.StatusCreated)
		default:
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	defer api.Close()
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("m4rker\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	run := func(want int, self, verb string) {
		t.Helper()
		exitsWith(t, want, "HCLOUD_ENDPOINT="+api.URL, "examples/cloud-hetzner.sh", token, "7", self, verb)
	}
	run(1, "42", "status")
	run(0, "42", "claim")
	run(0, "42", "status")
	run(1, "4", "status")
	failure.Store(http.StatusTooManyRequests)
	run(75, "4", "claim")
	failure.Store(http.StatusForbidden)
	run(2, "42", "status")
}
