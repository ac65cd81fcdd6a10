package vip

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"
)

// maxConditions limits the comparisons that the kernel makes for each socket of the host.
const maxConditions = 32

// covering returns at most maxConditions prefixes that contain the addresses, as long as possible.
func covering(addrs []netip.Addr) []netip.Prefix {
	addrs = slices.SortedFunc(slices.Values(addrs), netip.Addr.Compare)
	for shorter := 0; ; shorter++ {
		prefixes := make([]netip.Prefix, 0, len(addrs))
		for _, ip := range addrs {
			prefixes = append(prefixes, netip.PrefixFrom(ip, max(0, ip.BitLen()-shorter)).Masked())
		}
		prefixes = slices.Compact(prefixes)
		if len(prefixes) <= maxConditions {
			return prefixes
		}
	}
}

// socketFilter returns the bytecode that selects the sockets with a local address in one of the prefixes
// (INET_DIAG_REQ_BYTECODE in linux/inet_diag.h). An IPv4 prefix also matches IPv4-mapped addresses. Each operation
// says how many bytes to skip if it holds, and if not. Reaching the end accepts a socket, and passing it rejects.
func socketFilter(prefixes []netip.Prefix) []byte {
	const (
		jump          = 1 // INET_DIAG_BC_JMP, which never holds
		sourceIn      = 7 // INET_DIAG_BC_S_COND
		operationSize = 4
	)
	operation := func(code byte, yes, no int) []byte {
		return binary.NativeEndian.AppendUint16([]byte{code, byte(yes)}, uint16(no)) //nolint:gosec // see maxConditions
	}
	code := operation(jump, operationSize, 2*operationSize)
	for _, p := range prefixes {
		family := byte(unix.AF_INET6)
		if p.Addr().Is4() {
			family = unix.AF_INET
		}
		condition := append([]byte{family, byte(p.Bits()), 0, 0, 0xff, 0xff, 0xff, 0xff}, p.Addr().AsSlice()...) //nolint:gosec // at most 128; any port
		size := operationSize + len(condition)
		code = slices.Concat(operation(sourceIn, size, size+operationSize), condition, operation(jump, operationSize, operationSize+len(code)), code)
	}
	return code
}
