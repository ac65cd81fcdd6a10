package dirtylog

import (
	"sync"
	"testing"
	"time"

	"github.com/vipd/vipd/election/group/grouptest"
	"github.com/vipd/vipd/internal/fence"
)

func TestKeptFencesOutlastTheProcess(t *testing.T) {
	grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
		var background sync.WaitGroup
		defer background.Wait()
		newBoard := func() fence.Board {
			return NewLog(l.Group, l.Replicator, l.Peers, "", nil, nil, nil, &background).Fences()
		}
		<-newBoard().Keep([]fence.Request{{Host: "2"}})
		time.Sleep(time.Minute)
		requests, age := newBoard().Kept()
		if len(requests) != 1 || requests[0].Host != "2" || age != time.Minute {
			t.Errorf("the next process finds %+v, which are %s old", requests, age)
		}
	})
}
