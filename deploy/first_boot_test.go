package deploy

import (
	"encoding/base64"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/test/testkit"
)

// recorders take the place of the programs that would change this machine. The curl is that of RHEL 8, and its first
// download fails.
const recorders = `PATH=$PWD/bin
record() { printf '%s\n' "$*" >>calls; }
curl() { record curl "$@"; case $* in *--retry-all-errors*) return 2 ;; esac; [ -e tried ] || { : >tried; return 7; }; : >downloaded; }
sha256sum() { [ -e downloaded ]; }
`

// userData is the part of a cloud-init file that the tests read.
type userData struct {
	WriteFiles []struct{ Path, Content, Encoding, Permissions string } `yaml:"write_files"`
	Runcmd     []string
}

// lastMachine returns the cloud-init of the third machine, which may be a witness.
func lastMachine(t *testing.T, given object) (data userData) {
	t.Helper()
	machine := deploy(t, "azure/azuredeploy.json", forAzure(t, given))["Compute/virtualMachines vipd3"]
	text, err := base64.StdEncoding.DecodeString(at(machine, "properties", "osProfile", "customData").(string))
	if err == nil {
		err = yaml.Load(text, &data)
	}
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// firstBoot runs the commands of a machine's cloud-init, and returns what they have run and configured.
func firstBoot(t *testing.T, given object, manager string) (calls string, cfg *config.Config) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cloudInit := lastMachine(t, given)
	dir := t.TempDir()
	file := filepath.Join(dir, "vipd.yaml")
	write(t, file, cloudInit.WriteFiles[0].Content, 0o600)

	script := "mkdir bin && ln -s $(command -v sed) $(command -v seq) $(command -v basename) $(command -v base64) bin\n" + recorders
	for _, program := range []string{manager, "chgrp", "firewall-offline-cmd", "hostname", "mv", "sleep", "sysctl", "systemctl"} {
		script += "alias " + program + "='record " + program + "'\n"
	}
	script += strings.NewReplacer("/etc/vipd", dir, "/var/www", dir).Replace(cloudInit.Runcmd[0])
	cmd := exec.Command("sh")
	cmd.Dir, cmd.Stdin = dir, strings.NewReader(script)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	cfg, err := config.Load(file)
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

func TestTheParametersOnAzureStayText(t *testing.T) {
	const (
		secret = `a"b\q\n'$(c) ${service} #0123456789abcdef0123456789abcdef`
		url    = `https://example.org/it's.deb?a=$b&c=${witness}`
		unit   = `app@a\x2db.service`
	)
	for name, witness := range map[string]string{"a host": "", "a witness": testkit.Read(t, "azure/cloud-init-witness.yaml")} {
		t.Run(name, func(t *testing.T) {
			given := object{"clusterSecret": secret, "packageUrl": url, "service": unit, "servicePackages": `a"b *`, "witnessCloudInit": witness}
			file := lastMachine(t, given).WriteFiles[1]
			if got, err := base64.StdEncoding.DecodeString(file.Content); err != nil || file.Encoding != "b64" || string(got) != secret {
				t.Errorf("the secret is %+v: %v", file, err)
			}
			calls, cfg := firstBoot(t, given, "apt-get")
			if !strings.Contains(calls, " "+url+"\n") {
				t.Errorf("the URL is not in:\n%s", calls)
			}
			if witness == "" && (cfg.Services[0].Unit != unit || !strings.Contains(calls, ` a"b *`+"\n")) {
				t.Errorf("services %+v after:\n%s", cfg.Services, calls)
			}
		})
	}
}

func TestTheFirstBootWritesNoFileOfVipdThatAllCanRead(t *testing.T) {
	for _, name := range []string{"cloud-init.yaml", "azure/cloud-init.yaml", "azure/cloud-init-witness.yaml"} {
		var data userData
		if err := yaml.Load([]byte(testkit.Read(t, name)), &data); err != nil {
			t.Fatal(err)
		}
		for _, file := range data.WriteFiles {
			if strings.HasPrefix(file.Path, "/etc/vipd/") && !strings.HasSuffix(file.Permissions, "0") {
				t.Errorf("%s writes %s with the mode %q", name, file.Path, file.Permissions)
			}
		}
	}
}
