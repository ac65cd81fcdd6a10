package config

import (
	"fmt"
	"strings"
	"testing"
)

// The counts are those in docs/configuration.md, with the longest addresses.
func TestTheNumberOfVIPsIsLimited(t *testing.T) {
	file := func(count int, address func(i int) string) string {
		var list []string
		for i := range count {
			list = append(list, address(i))
		}
		return fmt.Sprintf("node: {address: 10.11.12.4}\nvip: {interface: eth0, addresses: [%s]}\ngroups: {a: {vip: {interface: eth0, addresses: [%s]}}}\n",
			strings.Join(list[:count/2], ","), strings.Join(list[count/2:], ","))
	}
	v4 := func(i int) string { return fmt.Sprintf("198.118.%d.%d", 100+i/100, 100+i%100) }
	v6 := func(i int) string { return fmt.Sprintf("2001:1db8:1111:1111:1111:1111:1111:%x", 0x1000+i) }
	for _, text := range []string{file(2900, v4), file(1300, v6)} {
		if got := problemsOf(text); got != nil {
			t.Errorf("got %v", got)
		}
	}
	for _, text := range []string{file(3000, v4), file(1400, v6)} {
		if got := problemsOf(text); len(got) != 1 || !strings.Contains(got[0].Message, "too many VIPs") {
			t.Errorf("got %v", got)
		}
	}
}
