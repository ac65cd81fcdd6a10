package bpf

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
)

// TestProgramsMatchTheirDisassembly makes each change of the generated code show in a diff. The variants with
// most code are listed in full, the others as checksums. The constants depend on the byte order.
func TestProgramsMatchTheirDisassembly(t *testing.T) {
	if binary.NativeEndian.Uint16([]byte{1, 0}) != 1 {
		t.Skip("the disassembly was recorded on a little-endian machine")
	}
	var got strings.Builder
	all := everyProgram()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		text := fmt.Sprintf("%v", all[name])
		fmt.Fprintf(&got, "== %s %.8x\n", name, sha256.Sum256([]byte(text)))
		if strings.HasSuffix(name, "relay=back") || strings.HasSuffix(name, "relay=back,quiet=true,no_forward=false") {
			got.WriteString(text)
		}
	}
	testkit.Golden(t, "testdata/programs.txt", got.String())
}
