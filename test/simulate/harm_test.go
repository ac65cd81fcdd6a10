package simulate

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestHarmToAHealthyHolderIsNoticed(t *testing.T) {
	for want, harm := range map[string]func(calls) error{
		"resets its connections": calls.ResetConnections,
		"removes the address":    calls.Unbind,
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(1, Profile{Nodes: 3, Detect: time.Second})
			defer w.stop()
			if !w.formCluster() {
				t.Fatal(w.broken)
			}
			time.Sleep(10 * time.Second)
			holder := w.serving(true)
			if err := harm(calls{holder.host, holder.process}); err != nil {
				t.Fatal(err)
			}
			w.mu.Lock()
			defer w.mu.Unlock()
			if !strings.Contains(fmt.Sprint(w.broken), want) {
				t.Errorf("broken are %v, want %q", w.broken, want)
			}
		})
	}
}
