package ports

import (
	"encoding/binary"
	"fmt"
	"os"
	"regexp"
	"testing"
)

func TestTryAddressLeavesNoListener(t *testing.T) {
	at, _ := occupy(t)
	listens := regexp.MustCompile(fmt.Sprintf(` %08X:\w+ \w+:\w+ 0A `, binary.NativeEndian.Uint32(at.Addr().AsSlice())))
	if err := TryAddress(t.Context(), at.Addr()); err != nil {
		t.Fatal(err)
	}
	table, err := os.ReadFile("/proc/net/tcp")
	if found := listens.FindAllString(string(table), -1); err != nil || len(found) != 1 {
		t.Errorf("the listeners are %q, want only the test's own (%v)", found, err)
	}
}
