//go:build integration

package lab

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
)

// fileProvider is a cloud provider in a directory. The file "owner" names the host at which the address points.
type fileProvider struct{ dir string }

// settings installs the provider's script on a host, and returns the key cloud. A claim takes delay seconds.
func (p fileProvider) settings(t *testing.T, h *Host, delay string) string {
	t.Helper()
	script, err := h.WriteFile("cloud.sh", `#!/bin/sh
cd `+p.dir+` && [ ! -e away ] || exit 2
case $1 in
status) [ "$(cat owner)" = "$VIPD_NODE" ] ;;
claim) [ ! -e "refuse-$VIPD_NODE" ] && sleep `+delay+` && echo "$VIPD_NODE" >owner ;;
esac
`, 0o755)
	if err != nil {
		t.Fatal(err)
	}
	return "cloud: {script: " + script + ", interval: 1s}"
}

func (p fileProvider) write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

func (p fileProvider) owner() string {
	text, _ := os.ReadFile(filepath.Join(p.dir, "owner"))
	return strings.TrimSpace(string(text))
}

func TestCloudScriptFollowsTheHolder(t *testing.T) {
	t.Parallel()
	binary, s := vipdOf(t), bareSession(t)
	p := fileProvider{s.Dir}
	for _, h := range s.Hosts {
		s.starts(t, h, func() (*Daemon, error) {
			return h.StartVipd(VipdConfig{Binary: binary, Detect: detect, More: p.settings(t, h, "0.3")})
		})
	}
	if err := s.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.everyPluginSays(t, 0, "all is well")
	holder := s.Others(s.Host(p.owner()))[0]
	if s.types(t, holder, 0, "transfer", holder.Name); p.owner() != holder.Name {
		t.Fatalf("after the transfer to %s the address points at %s", holder, p.owner())
	}
	s.types(t, holder, 0, "restart")
	s.everyPluginSays(t, 0, "all is well")

	p.write(t, "owner", "another machine")
	s.everyPluginSays(t, 1, "has taken it back")
	if events := s.types(t, holder, 0, "events", "-o", "json"); !strings.Contains(events, "cloud_address_stolen") {
		t.Errorf("the events:\n%s", events)
	}

	p.write(t, "refuse-"+holder.Name, "")
	p.write(t, "owner", "another machine")
	s.everyPluginSays(t, 2, "has not confirmed")
	testkit.Eventually(t, "another host has claimed", func() bool { return s.Host(p.owner()) != nil })
}

// In the shipped unit, only the script runner can write to /etc.
func TestCloudScriptRunsOutsideTheSandbox(t *testing.T) {
	t.Parallel()
	s := bootScriptHost(t, "cloud: {script: /etc/vipd/cloud.sh}\n", map[string]string{
		"etc/vipd/cloud.sh": "#!/bin/sh\n[ $1 = status ] || echo $VIPD_NODE >/etc/owner\ngrep -qsx vm1 /etc/owner || exit 1\n",
	})
	s.until("vipd status | grep -q 'points at vm1'")
}

func TestCloudDriverLinksOnlyItsOperations(t *testing.T) {
	t.Parallel()
	if strings.Contains(testkit.Read(t, vipdOf(t)), "ec2.(*Client).RunInstances") {
		t.Error("the program contains all operations of EC2, see the type client in internal/cloud/ec2")
	}
}
