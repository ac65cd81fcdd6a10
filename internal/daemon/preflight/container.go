package preflight

import (
	"bytes"
	"cmp"
	"os"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/vip"
)

// tryGate is [vip.Try], which fails in many ways in an unprivileged container without a BPF token.
func tryGate(cfg vip.Config) error {
	err := vip.Try(cfg)
	if err == nil || !inUserNamespace() {
		return err
	}
	if hasToken() {
		return hint.Add(err, cmp.Or(hint.Of(err), "this container's BPF token must allow all that https://github.com/vipd/vipd/blob/main/docs/container.md lists"))
	}
	return hint.New("this is an unprivileged container (a user namespace) without a BPF token, so Linux refuses vipd's eBPF gate",
		"on Linux 6.9 or later, the host can delegate a token (https://github.com/vipd/vipd/blob/main/docs/container.md); or run vipd in a VM, on the host or in a"+
			" privileged container; this container can still be a witness")
}

// hasToken reports whether a BPF file system that delegates a token is mounted.
func hasToken() bool {
	mounts, _ := os.ReadFile("/proc/self/mounts") // none after an error
	return bytes.Contains(mounts, []byte(",delegate_cmds="))
}

// inUserNamespace reports whether user IDs are mapped otherwise than in the initial namespace (user_namespaces(7)).
func inUserNamespace() bool {
	mapping, err := os.ReadFile("/proc/self/uid_map")
	return err == nil && !slices.Equal(strings.Fields(string(mapping)), []string{"0", "0", "4294967295"})
}
