package preflight

import (
	"os"
	"slices"
	"strings"

	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/vip"
)

// tryGate is [vip.Try], which fails in many ways in an unprivileged container.
func tryGate(cfg vip.Config) error {
	err := vip.Try(cfg)
	if err == nil || !inUserNamespace() {
		return err
	}
	return hint.New("this is an unprivileged container (a user namespace), as Proxmox's default LXC is, and Linux lets nobody load vipd's eBPF gate there",
		"run vipd in a VM, on the container's host or in a privileged container, or keep keepalived; this container can still be a witness")
}

// inUserNamespace reports whether user IDs are mapped otherwise than in the initial namespace (user_namespaces(7)).
func inUserNamespace() bool {
	mapping, err := os.ReadFile("/proc/self/uid_map")
	return err == nil && !slices.Equal(strings.Fields(string(mapping)), []string{"0", "0", "4294967295"})
}
