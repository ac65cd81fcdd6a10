package main

import (
	"fmt"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// The bounds. Sizes are compared with those before the first attack, so that leaks add up.
const (
	memoryLimit  = 64 << 20         // bytes more
	filesLimit   = 300              // descriptors more
	answerLimit  = time.Second      // for an answer of the probe to the load balancer
	statusLimit  = 5 * time.Second  // for `vipd status`
	lifeLimit    = 11 * time.Second // of a connection over the network without a member's certificate
	logLimit     = 64 << 10         // bytes logged by all daemons in one attack
	filesLeft    = 16               // additional descriptors that are no sign of a leak
	shrinkLimit  = 15 * time.Second // until no more than filesLeft additional descriptors are open
	memoryAtLast = 32 << 20         // bytes more after all attacks
)

// row is the result of one attack.
type row struct {
	attack  attack
	from    time.Duration // on the prober's clock
	done    tally
	seen    map[*lab.Host]sight
	shrunk  time.Duration // how long until the descriptors were closed; negative: they stayed open
	silence time.Duration // the longest time without an answer from the floating address
	logged  int64         // bytes
	lines   []string      // the last lines of the logs
	most    size          // the greatest growth of a daemon
	faults  []string      // the broken bounds
	late    []string      // the broken time bounds, which a busy machine may break too
}

func (r row) broken() bool { return len(r.faults)+len(r.late) > 0 }

func (r *row) breaks(format string, args ...any) {
	r.faults = append(r.faults, fmt.Sprintf(format, args...))
}

func (r *row) lags(format string, args ...any) {
	r.late = append(r.late, fmt.Sprintf(format, args...))
}

// judge notes which bounds an attack has broken.
func (s *stage) judge(r *row) {
	for _, h := range s.Hosts {
		s.judgeOne(r, h)
	}
	if r.done.Connections == 0 && r.attack.callers > 0 {
		r.breaks("not one connection was made: %s", r.done.Error)
	}
	if r.done.Obeyed > 0 || r.attack.outsider && r.done.Refused == 0 {
		r.breaks("%d orders of a host that is no member were obeyed, %d refused", r.done.Obeyed, r.done.Refused)
	}
	if r.done.Longest > lifeLimit && r.attack.at != socket && !r.attack.smallBuffer { // a caller that reads nothing learns late that its connection was closed
		r.lags("a connection was open for %v", r.done.Longest.Round(time.Millisecond))
	}
	if r.shrunk < 0 {
		r.lags("%v later more than %d descriptors were still open", shrinkLimit, filesLeft)
	}
	if r.silence >= detect {
		r.lags("the floating address was silent for %v", r.silence)
	}
	if r.logged > logLimit {
		r.breaks("%d KiB were logged", r.logged>>10)
	}
	if overlap := s.Prober.Timeline(r.from).Overlap(); overlap > 0 {
		r.breaks("two hosts answered for %v", overlap)
	}
}

func (s *stage) judgeOne(r *row, h *lab.Host) {
	v := r.seen[h]
	more := size{memory: v.most.memory - s.idle[h].memory, files: v.most.files - s.idle[h].files}
	r.most = r.most.most(more)
	if more.memory > memoryLimit {
		r.breaks("%s: %d MiB more", h, more.memory>>20)
	}
	if more.files > filesLimit {
		r.breaks("%s: %d descriptors more", h, more.files)
	}
	if v.lives > 0 {
		r.breaks("%s: its daemon ended", h)
	}
	r.judgeAnswers(h, "probe", v.probe, answerLimit)
	r.judgeAnswers(h, "status", v.status, statusLimit)
	if n := s.changes(v); n > 0 {
		r.lags("%s: the holder changed %d times, to %s in term %d", h, n, v.holder.Name, v.holder.Term)
		s.holder, s.term = s.Host(v.holder.Name), v.holder.Term
	}
}

func (r *row) judgeAnswers(h *lab.Host, what string, a answers, limit time.Duration) {
	switch {
	case a.failed > 0:
		r.lags("%s: %s failed %d of %d times: %v", h, what, a.failed, a.asked, a.last)
	case a.slowest > limit:
		r.lags("%s: %s took %v", h, what, a.slowest.Round(time.Millisecond))
	}
}

// changes returns how often the holder or the term has changed, also between two attacks.
func (s *stage) changes(v sight) int {
	if v.changes == 0 && v.holder != nil && v.holder.Term != s.term {
		return 1
	}
	return v.changes
}

// judgeAll notes which bounds the whole run has broken.
func (s *stage) judgeAll(r *row) {
	for h, v := range r.seen {
		more := size{memory: v.most.memory - s.idle[h].memory, files: v.most.files - s.idle[h].files}
		r.most = r.most.most(more)
		if more.memory > memoryAtLast || more.files > filesLeft {
			r.breaks("%s has %d MiB and %d descriptors more than before all attacks", h, more.memory>>20, more.files)
		}
		if starts := len(s.Daemons[h].Starts()); starts > 1 {
			r.breaks("%s: its daemon was started %d times", h, starts)
		}
	}
	r.silence = s.silence(s.began)
	if overlap := s.Prober.Timeline(s.began).Overlap(); overlap > 0 {
		r.breaks("two hosts answered for %v", overlap)
	}
}
