package versus

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// Job runs cells that share their sites. Its error is about the machine, not about a cell.
type Job func() error

// Run runs so many jobs at a time, and begins none after ctx has ended. The first ones begin stagger apart.
func Run(ctx context.Context, jobs []Job, parallel int, stagger time.Duration) error {
	errs := make([]error, len(jobs))
	todo := make(chan int)
	var workers sync.WaitGroup
	for worker := range min(parallel, len(jobs)) {
		workers.Go(func() {
			lab.Pause(ctx, time.Duration(worker)*stagger)
			for i := range todo {
				errs[i] = jobs[i]()
			}
		})
	}
	for i := range jobs {
		if ctx.Err() == nil {
			todo <- i
		}
	}
	close(todo)
	workers.Wait()
	return errors.Join(errs...)
}

// Both runs a step of each system at the same time, so that both meet the same load of the machine.
func Both(vipd, keepalived func()) {
	var control sync.WaitGroup
	control.Go(keepalived)
	vipd()
	control.Wait()
}
