package deploy

import (
	"encoding/base64"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v4"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/test/testkit"
)

// forAzure returns the parameters that azuredeploy.json needs, and more of them.
func forAzure(t *testing.T, more object) object {
	given := object{
		"subnetId": "/subnet", "hostAddresses": []any{"10.11.12.4", "10.11.12.5", "10.11.12.6"}, "floatingAddress": "10.11.12.10",
		"cloudInit": testkit.Read(t, "azure/cloud-init.yaml"), "packageUrl": "https://example.org/vipd.deb?a=b&c=d", "packageSha256": "5e",
		"clusterSecret": "12345678901234567890123456789012", "sshPublicKey": "ssh-ed25519 AAAA",
	}
	maps.Copy(given, more)
	return given
}

func TestTheMachinesOnAzureFormACluster(t *testing.T) {
	tests := map[string]struct {
		given    object
		floating string
		holders  int
	}{
		"three zones":         {nil, "10.11.12.10", 3},
		"an availability set": {object{"faultDomains": 2}, "10.11.12.10", 3},
		"a public address":    {object{"floatingAddress": "public"}, "203.0.113.9", 3},
		"a witness":           {object{"witnessCloudInit": testkit.Read(t, "azure/cloud-init-witness.yaml"), "fence": true}, "10.11.12.10", 2},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			made := deploy(t, "azure/azuredeploy.json", forAzure(t, test.given))
			for i, address := range []string{"10.11.12.4", "10.11.12.5", "10.11.12.6"} {
				machine := made[fmt.Sprintf("Compute/virtualMachines vipd%d", i+1)]
				cfg := configured(t, machine["properties"].(object)["osProfile"].(object)["customData"].(string))
				witness := i >= test.holders
				if cfg.NamesIP() || cfg.Node.Witness != witness || len(cfg.Formation.Expect) != 3 || cfg.Formation.Expect[i].Addr().String() != address {
					t.Errorf("%s: address %v, witness %v, cluster %v", address, cfg.Node.Address, cfg.Node.Witness, cfg.Formation.Expect)
				}
				if !witness && cfg.VIP.Addresses[0].Prefix.Addr().String() != test.floating {
					t.Errorf("%s: the floating address is %v, want %s", address, cfg.VIP.Addresses[0], test.floating)
				}
				pools := at(made[fmt.Sprintf("Network/networkInterfaces vipd%d", i+1)], "properties", "ipConfigurations", 0,
					"properties", "loadBalancerBackendAddressPools")
				if balanced := len(pools.([]any)) == 1; balanced == witness {
					t.Errorf("%s: behind the load balancer %v, witness %v", address, balanced, witness)
				}
			}
		})
	}
}

func TestTwoMachinesOnAzureGetAThirdVote(t *testing.T) {
	const (
		account = "vipd2f67726f7570"
		blob    = "azure://" + account + ".blob.core.chinacloudapi.cn/vipd"
	)
	for name, test := range map[string]struct {
		given    object
		url, sku string
	}{
		"zones":    {object{}, blob, "Standard_ZRS"},
		"no zones": {object{"faultDomains": 2}, blob, "Standard_LRS"},
		"a pair":   {object{"pair": "available"}, "pair://available", ""},
	} {
		t.Run(name, func(t *testing.T) {
			test.given["hostAddresses"] = []any{"10.11.12.4", "10.11.12.5"}
			test.given["image"] = "almalinux:almalinux-x86_64:9-gen2:latest"
			made := deploy(t, "azure/azuredeploy.json", forAzure(t, test.given))
			storage, hasBlob := made["Storage/storageAccounts "+account]
			if hasBlob != (test.sku != "") || hasBlob && at(storage, "sku", "name") != test.sku || made["Compute/virtualMachines vipd3"] != nil {
				t.Errorf("the account %v among %q", storage, slices.Sorted(maps.Keys(made)))
			}
			for _, name := range []string{"vipd1", "vipd2"} {
				machine := made["Compute/virtualMachines "+name]
				cfg := configured(t, at(machine, "properties", "osProfile", "customData").(string))
				image := at(machine, "properties", "storageProfile", "imageReference", "sku")
				if cfg.Witness.URL != test.url || len(cfg.Formation.Expect) != 2 || (machine["identity"] != nil) != hasBlob || image != "9-gen2" {
					t.Errorf("%s: witness %q, cluster %v, identity %v, image %v", name, cfg.Witness.URL, cfg.Formation.Expect, machine["identity"], image)
				}
			}
		})
	}
}

// Azure refuses to change a machine's custom data, and the principal of a role assignment.
func TestASecondDeploymentOnAzureReplacesOneMachine(t *testing.T) {
	given := object{"hostAddresses": []any{"10.11.12.4", "10.11.12.5"}, "fence": true, "floatingAddress": "public", "faultDomains": 2}
	first := deploy(t, "azure/azuredeploy.json", forAzure(t, given))
	given["replaceMachine"] = "vipd2"
	var got []string
	for name := range deploy(t, "azure/azuredeploy.json", forAzure(t, given)) {
		if kind, _, _ := strings.Cut(name, " "); first[name] == nil {
			name = "new " + kind
		}
		got = append(got, name)
	}
	slices.Sort(got)
	want := []string{"Compute/virtualMachines vipd2", "new Authorization/roleAssignments", "new Authorization/roleAssignments"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// at returns what is in v under the keys and indexes, one after the other.
func at(v any, path ...any) any {
	for _, step := range path {
		if i, ok := step.(int); ok {
			v = v.([]any)[i]
		} else {
			v = v.(object)[step.(string)]
		}
	}
	return v
}

// configured returns the configuration that cloud-init writes on a machine with this custom data.
func configured(t *testing.T, customData string) *config.Config {
	t.Helper()
	text, err := base64.StdEncoding.DecodeString(customData)
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(text), "${") {
		t.Errorf("a value is missing in:\n%s", text)
	}
	var cloudInit struct {
		WriteFiles []struct{ Path, Content string } `yaml:"write_files"`
	}
	if err := yaml.Load(text, &cloudInit); err != nil {
		t.Fatalf("%v in:\n%s", err, text)
	}
	file := filepath.Join(t.TempDir(), "vipd.yaml")
	write(t, file, cloudInit.WriteFiles[0].Content, 0o600)
	cfg, err := config.Load(file)
	if err != nil {
		t.Fatal(err)
	}
	if !cfg.Node.Witness && len(cfg.Services) == 0 {
		t.Error("the machine runs no service")
	}
	if len(cfg.Services) > 0 && !strings.Contains(string(text), "systemctl disable --now ") {
		t.Error("the service stays in the boot")
	}
	return cfg
}

func TestNewMachinesGetAValidConfiguration(t *testing.T) {
	text := testkit.Read(t, "cloud-init.yaml")
	if cfg := configured(t, base64.StdEncoding.EncodeToString([]byte(text))); len(cfg.Formation.Expect) != 3 {
		t.Errorf("the machines wait for %v, want all three", cfg.Formation.Expect)
	}
}

// Whoever changes a port or a rule in one of the two has to change the other.
func TestTerraformMakesOnAzureWhatTheTemplateMakes(t *testing.T) {
	made := deploy(t, "azure/azuredeploy.json", forAzure(t, nil))
	balancer, rules := made["Network/loadBalancers vipd"], made["Network/networkSecurityGroups vipd"]
	tests := map[string]struct {
		block string
		want  any
	}{
		"security rules": {"security_rule", at(rules, "properties", "securityRules")},
		"probe":          {`resource "azurerm_lb_probe" "vipd"`, at(balancer, "properties", "probes")},
		"service":        {`resource "azurerm_lb_rule" "service"`, at(balancer, "properties", "loadBalancingRules")},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var want []map[string]string
			for _, item := range test.want.([]any) {
				want = append(want, inTerraform(item.(object)))
			}
			if diff := cmp.Diff(want, blocks(testkit.Read(t, "azure/main.tf"), test.block)); diff != "" {
				t.Errorf("-azuredeploy.json +main.tf:\n%s", diff)
			}
		})
	}
}

// inTerraform returns a part of the template as main.tf has it, without the references to other resources.
func inTerraform(part object) map[string]string {
	settings := map[string]string{"name": part["name"].(string)}
	for key, v := range part["properties"].(object) {
		if _, reference := v.(object); !reference {
			key = regexp.MustCompile(`[A-Z]+`).ReplaceAllStringFunc(key, func(s string) string { return "_" + strings.ToLower(s) })
			settings[key] = fmt.Sprint(v)
		}
	}
	return settings
}

// blocks returns the settings of each block that begins with header, without references.
func blocks(source, header string) []map[string]string {
	values := strings.NewReplacer(`"`, "", ",", "", "tostring(var.service_port)", "80", "var.service_port", "80",
		"local.clients", "VirtualNetwork", "var.host_addresses", "[10.11.12.4 10.11.12.5 10.11.12.6]")
	reference := regexp.MustCompile(`azurerm_|_configuration_name`)
	var found []map[string]string
	for _, block := range strings.Split(source, header+" {\n")[1:] {
		block, _, _ = strings.Cut(block, "}")
		settings := map[string]string{}
		for _, line := range regexp.MustCompile(`(\w+) += (.+)`).FindAllStringSubmatch(block, -1) {
			if !reference.MatchString(line[0]) {
				settings[strings.Replace(line[1], "floating_ip_enabled", "enable_floating_ip", 1)] = values.Replace(line[2])
			}
		}
		found = append(found, settings)
	}
	return found
}

func TestTheRoleForFencingOnAzureHasTheRightsOfTheScript(t *testing.T) {
	rights := func(file string) []string {
		found := regexp.MustCompile(`Microsoft\.Compute/[\w/]+(read|action)\b`).FindAllString(testkit.Read(t, file), -1)
		slices.Sort(found)
		return found
	}
	for _, template := range []string{"azure/azuredeploy.json", "azure/main.tf"} {
		if diff := cmp.Diff(rights("examples/fence-azure.sh"), rights(template)); diff != "" {
			t.Errorf("-fence-azure.sh +%s:\n%s", template, diff)
		}
	}
}

// Azure's default rule AllowVNetInBound admits the whole virtual network, so a rule that allows some
// sources restricts nothing without a later rule that denies the rest.
func TestEachPortThatIsOpenedToSomeIsClosedToOthers(t *testing.T) {
	made := deploy(t, "azure/azuredeploy.json", forAzure(t, object{"clients": "10.11.0.0/16"}))
	open := map[string]string{} // protocol and port → the rule that allows it
	for _, item := range at(made["Network/networkSecurityGroups vipd"], "properties", "securityRules").([]any) {
		rule := inTerraform(item.(object))
		for port := range strings.FieldsSeq(strings.Trim(rule["destination_port_range"]+rule["destination_port_ranges"], "[]")) {
			if rule["access"] == "Allow" {
				open[rule["protocol"]+" "+port] = rule["name"]
			} else if rule["source_address_prefix"] == "*" {
				delete(open, rule["protocol"]+" "+port)
			}
		}
	}
	if len(open) > 0 {
		t.Errorf("open to the whole virtual network: %v", open)
	}
}

// cloud-init waits for dpkg's lock only for its own list of packages.
func TestTheFirstBootWaitsForTheLockOfDpkg(t *testing.T) {
	for _, file := range []string{"cloud-init.yaml", "azure/cloud-init.yaml", "azure/cloud-init-witness.yaml"} {
		installs := regexp.MustCompile(`apt-get install.*`).FindAllString(testkit.Read(t, file), -1)
		if len(installs) == 0 || slices.ContainsFunc(installs, func(line string) bool { return !strings.Contains(line, "DPkg::Lock::Timeout") }) {
			t.Errorf("%s: %q", file, installs)
		}
	}
}
