package testkit

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// BoundingSet returns the CapabilityBoundingSet of a systemd unit file, one bit for each capability.
func BoundingSet(t *testing.T, unit string) (set uint64) {
	t.Helper()
	numbers := map[string]int{
		"CAP_NET_ADMIN": unix.CAP_NET_ADMIN, "CAP_NET_RAW": unix.CAP_NET_RAW, "CAP_BPF": unix.CAP_BPF, "CAP_NET_BIND_SERVICE": unix.CAP_NET_BIND_SERVICE,
	}
	lines := regexp.MustCompile(`(?m)^CapabilityBoundingSet=(.*)$`).FindAllStringSubmatch(Read(t, unit), -1)
	if len(lines) != 1 {
		t.Fatalf("%s has %d lines CapabilityBoundingSet=, want one", unit, len(lines))
	}
	for word := range strings.FieldsSeq(lines[0][1]) {
		number, known := numbers[word]
		if !known {
			var err error
			if number, err = strconv.Atoi(word); err != nil {
				t.Fatalf("%s has the new capability %s: add it here, to the lab and to package vip", unit, word)
			}
		}
		set |= 1 << number
	}
	return set
}
