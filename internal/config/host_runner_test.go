//go:build integration

package config

import (
	"os"
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

func TestScriptSourceRefusesAFileThatOthersOrTheDaemonCanChange(t *testing.T) {
	for name, test := range map[string]struct {
		files    []string
		writable string // for the daemon
		want     string
	}{
		"protected":                      {[]string{"a/ 755 0", "a/vipd.yaml 644 0"}, "", ""},
		"of another user":                {[]string{"a/ 755 0", "a/vipd.yaml 644 4711"}, "", "could be changed by others"},
		"in an open directory":           {[]string{"a/ 775 0", "a/vipd.yaml 644 0"}, "", "could be changed by others"},
		"writable for the daemon":        {[]string{"a/ 755 0", "a/vipd.yaml 644 0"}, "/a/vipd.yaml", "the daemon could change"},
		"in a directory of the daemon":   {[]string{"a/ 755 0", "a/vipd.yaml 644 0"}, "/a", "the daemon could change"},
		"a link into such a directory":   {[]string{"a/ 755 0", "b/ 755 0", "b/x 644 0", "a/vipd.yaml -> ../b/x 0"}, "/b", "the daemon could change"},
		"a link into a protected folder": {[]string{"a/ 755 0", "b/ 755 0", "b/x 644 0", "a/vipd.yaml -> ../b/x 0"}, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			dir := playground(t)
			lay(t, dir, test.files...)
			text := smallest + "hooks: {stop: /bin/true}\ngroups: {db: {vip: {interface: eth0, addresses: " +
				"[10.0.0.1]}, sandbox_scripts: true, checks: [{name: a, script: /bin/true}]}}\n"
			if err := os.WriteFile(dir+"/a/vipd.yaml", []byte(text), 0); err != nil {
				t.Fatal(err)
			}
			specs, err := ScriptSource(dir + "/a/vipd.yaml").Load(func(path string) bool { return test.writable == "" || path != dir+test.writable })
			switch {
			case test.want != "":
				if err == nil || !strings.Contains(err.Error(), test.want) {
					t.Errorf("got %v, want %q", err, test.want)
				}
			case err != nil || len(specs) != 2 || specs[0].Key != "hooks.stop" || specs[0].Sandboxed || specs[1].Group != "db" || !specs[1].Sandboxed:
				t.Errorf("got %+v, %v", specs, err)
			}
		})
	}
}

func TestCheckHostAcceptsADataFileOfAnotherUser(t *testing.T) {
	dir := playground(t)
	lay(t, dir, "data/ 755 4711", "data/state 644 4711")
	if _, err := vet([]string{"/bin/grep", "-q", "ready", dir + "/data/state"}, ""); err != nil {
		t.Error(err)
	}
}

func TestCheckHostReportsADeadShare(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	dir := playground(t)
	lay(t, dir, "x.sh 755 0", "ca.pem 644 0")
	c := parsed(t, smallest+"checks: [{name: a, script: "+dir+
		"/x.sh}, {name: b, http: {url: 'https://127.0.0.1/', tls: {ca: "+dir+"/ca.pem}}}]\nhooks: {stop: "+dir+"/x.sh}\n")
	testkit.Stall(t, dir+"/x.sh")
	testkit.Stall(t, dir+"/ca.pem")
	if err := c.CheckHost(); err == nil || strings.Count(err.Error(), "does not respond") != 3 {
		t.Errorf("got %v", err)
	}
}
