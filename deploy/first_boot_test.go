package deploy

import (
	"encoding/base64"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/internal/test/testkit"
)

// recorders take the place of the programs that would change this machine. The curl is that of RHEL 8, and its first
// download fails.
const recorders = `PATH=$PWD/bin
record() { echo "$*" >>calls; }
curl() { case $* in *--retry-all-errors*) return 2 ;; esac; [ -e tried ] || { : >tried; return 7; }; : >downloaded; }
sha256sum() { [ -e downloaded ]; }
`

// firstBoot runs the commands of a machine's cloud-init, and returns what they have run and configured.
func firstBoot(t *testing.T, given object, manager string) (calls string, cfg *config.Config) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	machine := deploy(t, "azure/azuredeploy.json", forAzure(t, given))["Compute/virtualMachines vipd1"]
	text, err := base64.StdEncoding.DecodeString(at(machine, "properties", "osProfile", "customData").(string))
	must(err)
	var cloudInit struct {
		WriteFiles []struct{ Content string } `yaml:"write_files"`
		Runcmd     []string
	}
	must(yaml.Load(text, &cloudInit))
	dir := t.TempDir()
	file := filepath.Join(dir, "vipd.yaml")
	write(t, file, cloudInit.WriteFiles[0].Content, 0o600)

	script := "mkdir bin && ln -s $(command -v sed) $(command -v seq) $(command -v basename) bin\n" + recorders
	for _, program := range []string{manager, "firewall-offline-cmd", "hostname", "mv", "sleep", "sysctl", "systemctl"} {
		script += "alias " + program + "='record " + program + "'\n"
	}
	script += strings.NewReplacer("/etc/vipd", dir, "/var/www", dir).Replace(cloudInit.Runcmd[0])
	cmd := exec.Command("sh")
	cmd.Dir, cmd.Stdin = dir, strings.NewReader(script)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	cfg, err = config.Load(file)
	must(err)
	return testkit.Read(t, filepath.Join(dir, "calls")), cfg
}

func TestTheFirstBootOnAzureSetsUpAnyService(t *testing.T) {
	for name, test := range map[string]struct {
		given                   object
		manager, packages, unit string
		web                     bool
	}{
		"Apache with apt": {nil, "apt-get", "apache2", "apache2", true},
		"Apache with dnf": {nil, "dnf", "httpd", "httpd", true},
		"HAProxy":         {object{"service": "haproxy.service", "servicePort": 443}, "dnf", "haproxy", "haproxy", true},
		"a name server":   {object{"service": "named", "servicePackages": "bind9 bind9-utils"}, "apt-get", "bind9 bind9-utils", "named", false},
	} {
		t.Run(name, func(t *testing.T) {
			calls, cfg := firstBoot(t, test.given, test.manager)
			for _, want := range []string{" " + test.packages + "\n", "systemctl disable --now " + test.unit, "systemctl enable --now vipd"} {
				if !strings.Contains(calls, want) {
					t.Errorf("%q is not in:\n%s", want, calls)
				}
			}
			if len(cfg.Services) != 1 || cfg.Services[0].Unit != test.unit+".service" || cfg.StopLast != test.web {
				t.Fatalf("services %+v, stop_last %v", cfg.Services, cfg.StopLast)
			}
			port := 0
			if test.web {
				port = number(at(deploy(t, "azure/azuredeploy.json", forAzure(t, test.given))["Network/loadBalancers vipd"],
					"properties", "loadBalancingRules", 0, "properties", "backendPort"))
			}
			if got := cfg.Services[0].Liveness; int(got.Port()) != port {
				t.Errorf("liveness %v, want the port %d", got, port)
			}
		})
	}
}
