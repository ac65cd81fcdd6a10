//go:build integration

package vip

import (
	"sync"
	"testing"

	bpflink "github.com/cilium/ebpf/link"
)

// The groups of a daemon arm their gates at the same time.
func TestTheProgramsOfALinkCanBeListedWhileOthersAreAttached(t *testing.T) {
	aboutTCX(t)
	a := newHost(t)
	other := testConfig("192.0.2.101")
	other.Instance = otherInstance
	a.arm(testConfig(float4))
	twin := a.arm(other).pairs[1]
	done := make(chan struct{})
	var attaching sync.WaitGroup
	defer attaching.Wait()
	attaching.Go(func() {
		defer close(done)
		a.in(func() {
			for range 30 {
				err := bpflink.RawAttachProgram(bpflink.RawAttachProgramOptions{Target: loopback, Program: twin.programs[ingress], Attach: tcxHook(ingress)})
				if err == nil {
					err = detach(loopback, ingress, twin.ids[ingress])
				}
				if err != nil {
					t.Error(err)
					return
				}
			}
		})
	})
	a.in(func() {
		for {
			select {
			case <-done:
				return
			default:
			}
			if _, err := programsOn(loopback, ingress); err != nil {
				t.Error(err)
				return
			}
		}
	})
}
