package fence

import (
	"fmt"
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
)

func TestInputWithManyParametersTakesLinearTime(t *testing.T) {
	testkit.Linear(t, 3200, func(n int) func() {
		d := &Device{Targets: map[string]Settings{"vm1": {}}}
		for i := range n {
			d.Common.Params = append(d.Common.Params, Param{Name: fmt.Sprintf("p%05d", i), Value: "x"})
		}
		return func() {
			if input, _, err := (Call{Device: d, Action: Off, Host: "vm1"}).Input(); err != nil || strings.Count(input, "=x\n") != n {
				t.Errorf("the input lacks some of %d parameters: %v", n, err)
			}
		}
	})
}
