package scriptrunner

import (
	"fmt"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/hint"
)

// InspectTimeout is how long a look at a script's files may take outside a run.
const InspectTimeout = 3 * time.Second

// Guard limits the wait for file operations, which cannot be interrupted. The zero value is ready for use.
type Guard struct {
	busy sync.Map // path → chan struct{}, a semaphore
}

// Do calls f, which examines path, and returns an error if f has not returned within the limit. f then goes on in
// the background, and no other function for that path is called before it ends.
func (g *Guard) Do(path string, limit time.Duration, f func()) error {
	found, _ := g.busy.LoadOrStore(path, make(chan struct{}, 1))
	busy := found.(chan struct{})
	done := make(chan struct{})
	late := time.After(limit)
	select {
	case busy <- struct{}{}:
		go func() {
			defer func() { <-busy }()
			defer close(done)
			f()
		}()
		select {
		case <-done:
			return nil
		case <-late:
		}
	case <-late:
	}
	return hint.New(fmt.Sprintf("%q, or a file that it needs, is on a file system that does not respond", path),
		"`dmesg | tail` names the disk or file server; keep scripts on a local disk")
}
