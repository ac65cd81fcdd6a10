//go:build kernels

package kernels

import (
	"fmt"
	"os"
	"testing"
)

// TestStartLoadsTheModuleForResets checks that the first switchover does not have to load tcp_diag. It needs a kernel on which
// no vipd has run, so the name of its file sorts first.
func TestStartLoadsTheModuleForResets(t *testing.T) {
	loaded := func() error {
		_, err := os.Stat("/sys/module/tcp_diag/initstate")
		return err
	}
	if loaded() == nil {
		t.Fatal("tcp_diag is loaded before vipd has run")
	}
	c := emptyCluster(t, network{})
	h := c.Hosts[0]
	d, err := h.StartImported("/bin/vipd", fmt.Sprintf("node:\n  address: %s\nvip: {interface: eth0, addresses: [%s]}\n", h.Address, c.Floating))
	c.must(err)
	c.daemons[h] = d
	c.eventually("vipd loads tcp_diag", loaded)
}
