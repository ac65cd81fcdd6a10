package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/scriptrunner"
)

const password = "Tr0ub4dor"

const plainHost = "node: {name: vm1, address: 10.11.12.4}\nvip: {interface: eth0, addresses: [10.11.12.20]}\n"

func TestMessagesRepeatNoPasswordOfABrokenFile(t *testing.T) {
	for _, text := range []string{
		"fencing:\n  agent: fence_ipmilan\n  params:\n    password: !%s\n",
		"fencing:\n  agent: fence_ipmilan\n  params:\n    password: *%s\n",
		"fencing: {agent: fence_ipmilan, params: {password: !x!%s}}\n",
		"services:\n  - ocf: heartbeat:mysql\n    params:\n    test_passwd: %s\n",
		"services:\n  - ocf: heartbeat:mysql\n    parms: {test_passwd: %s}\n",
		"services:\n  - ocf: heartbeat:mysql test_passwd=%s\n",
		"services: [heartbeat:mysql test_passwd=%s]\n",
		"services:\n  - ocf: heartbeat:mysql\n    test_passwd=%s\n",
		"services:\n  - {ocf: heartbeat:mysql, test_passwd=%s}\n",
		"services:\n  - {ocf: heartbeat:mysql, params_file: test_passwd=%s}\n",
		"secret: %s\n",
		"checks: [{name: db, script: mysqladmin --password=%s ping, intervall: 1s}]\n",
	} {
		if _, err := parse("/etc/vipd/vipd.yaml", fmt.Appendf(nil, plainHost+text, password), hostname); err == nil || strings.Contains(err.Error(), password) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// withSecrets loads a configuration whose KEYS is a file with that content, and returns what this host says about it.
func withSecrets(t *testing.T, keys, content string, fileMode, keysMode os.FileMode) (c *Config, problems string) {
	t.Helper()
	dir := t.TempDir()
	file, stored := filepath.Join(dir, "vipd.yaml"), filepath.Join(dir, "agent.key")
	for path, f := range map[string]struct {
		text string
		mode os.FileMode
	}{file: {plainHost + strings.ReplaceAll(keys, "KEYS", stored), fileMode}, stored: {content, keysMode}} {
		if err := os.WriteFile(path, []byte(f.text), f.mode); err != nil || os.Chmod(path, f.mode) != nil {
			t.Fatal(err)
		}
	}
	c, err := Load(file)
	if err != nil {
		t.Fatal(err)
	}
	r := &reader{source: c.source}
	c.checkParamsFiles(permissionChecker{
		reader: r, uid: uint32(os.Geteuid()), reported: make(map[string]bool), guard: new(scriptrunner.Guard),
		timeout: new(scriptrunner.InspectTimeout),
	})
	c.inspectSecrets()
	return c, fmt.Sprint(sortedErrors(r.problems))
}

const storedItem = "services: [{ocf: heartbeat:mysql, params: {user: mysql}, params_file: KEYS}]\n"

func TestParamsFileCompletesAnOCFItem(t *testing.T) {
	c, problems := withSecrets(t, storedItem, "# the test account\r\ntest_user=\""+password+"\"\r\n", 0o644, 0o600)
	if params := c.Services[0].OCF.Params; problems != "<nil>" || len(params) != 2 || params["test_user"] != password || len(c.Warnings()) > 0 {
		t.Errorf("%v: %s, %v", params, problems, c.Warnings())
	}
	if got := c.Redact()("denied: " + password); strings.Contains(got, password) || len(c.paramsFiles()) != 1 {
		t.Errorf("%s; files %q", got, c.paramsFiles())
	}
}

func TestParamsFileOfAnOCFItemIsRefusedWithItsCause(t *testing.T) {
	for content, want := range map[string]string{
		"test_passwd='" + password + "'": "the single quotes", "test_passwd = " + password: "is not name=value",
		"user=" + password: "sets a parameter again", "test-passwd=" + password: "is not a parameter", "test_passwd=" + password: "mode 0640",
	} {
		if _, problems := withSecrets(t, storedItem, content, 0o644, 0o640); !strings.Contains(problems, want) || strings.Contains(problems, password) {
			t.Errorf("%s: %s", content, problems)
		}
	}
}

func TestSecretsInTheWrongFormAreWarnings(t *testing.T) {
	const fencing = "hooks: {notify: /bin/true}\nfencing: {agent: fence_ipmilan, targets: {vm1: {ip: 10.0.9.1}}, %s}\n"
	for _, test := range []struct {
		keys, content string
		mode          os.FileMode
		want          string
	}{
		{fmt.Sprintf(fencing, "params: {password: "+password+"}"), "", 0o644, "all users can read it"},
		{fmt.Sprintf(fencing, "params: {password: "+password+"}"), "", 0o640, ""},
		{fmt.Sprintf(fencing, "params: {password_script: /etc/vipd/ask}"), "", 0o644, ""},
		{"services: [{ocf: heartbeat:mysql, params: {test_passwd: " + password + "}}]\n", "", 0o644, "all users can read it"},
		{fmt.Sprintf(fencing, "params_file: KEYS"), "password=" + password, 0o644, ""},
		{fmt.Sprintf(fencing, "params_file: KEYS"), "password=" + password + " # BMC", 0o644, "would include the #"},
	} {
		c, _ := withSecrets(t, test.keys, test.content, test.mode, 0o600)
		if got := fmt.Sprint(c.Warnings()); !strings.Contains(got, test.want) || (got == "[]") != (test.want == "") || strings.Contains(got, password) {
			t.Errorf("%s with %q: %s", test.keys, test.content, got)
		}
	}
}
