//go:build integration

package lab

import (
	"fmt"
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
)

func TestADaemonInTheLabHasTheCapabilitiesOfTheUnit(t *testing.T) {
	t.Parallel()
	d, err := newTestLab(t, Config{Hosts: 1}).Hosts[0].StartVipd(VipdConfig{Binary: vipdOf(t)})
	if err != nil {
		t.Fatal(err)
	}
	status, set := testkit.Read(t, fmt.Sprintf("/proc/%d/status", d.PID())), testkit.BoundingSet(t, "../../deploy/vipd.service")
	for _, want := range []string{"Name:\tvipd\n", fmt.Sprintf("CapEff:\t%016x\n", set), fmt.Sprintf("CapBnd:\t%016x\n", set), "NoNewPrivs:\t1\n"} {
		if !strings.Contains(status, want) {
			t.Errorf("the status of the daemon lacks %q:\n%s", want, status)
		}
	}
}
