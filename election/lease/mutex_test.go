package lease

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestMutexExcludesAndLosesNoWaiter(t *testing.T) {
	const workers, rounds = 8, 2000
	var m Mutex
	var running sync.WaitGroup
	count := 0
	for range workers {
		running.Go(func() {
			for range rounds {
				m.Lock()
				seen := count
				runtime.Gosched()
				count = seen + 1
				m.Unlock()
			}
		})
	}
	if running.Wait(); count != workers*rounds {
		t.Errorf("counted %d of %d", count, workers*rounds)
	}
}

func TestMutexIsFreeUntilItsWaiterRuns(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		var m Mutex
		served := false
		m.Lock()
		go func() {
			m.Lock()
			defer m.Unlock()
			served = true
		}()
		time.Sleep(time.Second) // virtual time passes although a goroutine waits
		m.Unlock()
		if m.tryLock() {
			m.Unlock()
		} else {
			t.Error("the mutex belongs to a goroutine that is not running")
		}
		if synctest.Wait(); !served {
			t.Error("the waiter was not woken")
		}
	})
}
