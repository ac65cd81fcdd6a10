package simulate

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
)

// ignoreLeak lets a run end although a goroutine still waits for a future of raft: raft never answers those
// that it has not begun when it is shut down, and there is no way to stop waiting. Any other leak is a panic.
func ignoreLeak() {
	p := recover()
	if p == nil {
		return
	}
	if !strings.Contains(fmt.Sprint(p), "main bubble goroutine has exited") {
		panic(p)
	}
	stacks := make([]byte, 16<<20)
	if leaked := unknownLeaks(string(stacks[:runtime.Stack(stacks, true)])); len(leaked) > 0 {
		panic("goroutines have leaked:\n\n" + strings.Join(leaked, "\n\n"))
	}
}

// unknownLeaks returns the goroutines in a stack dump that belong to a bubble and do not wait for raft.
func unknownLeaks(dump string) []string {
	return slices.DeleteFunc(strings.Split(dump, "\n\n"), func(stack string) bool {
		header, _, _ := strings.Cut(stack, "\n")
		awaitsRaft := strings.Contains(stack, "raft.(*deferError).Error") && strings.Contains(stack, "created by github.com/vipd/vipd/election.")
		return !strings.Contains(header, "synctest bubble") || awaitsRaft
	})
}
