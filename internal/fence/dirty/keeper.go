package dirty

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/fence/watchdog"
	"github.com/vipd/vipd/internal/wait"
)

// This file has the keeper, which knows what may run on this host. Its loop has each change written to the cluster's
// log (write.go), and it answers the other hosts' questions.

// Keeper keeps this host's record in the log in line with what its groups report. Its methods are safe for concurrent
// use.
type Keeper struct {
	log Log
	// boot and process identify this boot and this process in the records that it writes.
	boot, process string
	turn          chan struct{} // semaphore: held while the own record is written
	// due wakes [Keeper.Run] after a change of own.
	due wait.Signal
	// inherited wakes [Access.ProbeUnlisted] once the record of an earlier process has been read.
	inherited wait.Broadcast
	// guard is the host's watchdog, which all groups share.
	guard *watchdogGuard
	// obstacles is sent when the watchdog has failed, which makes this host ineligible.
	obstacles wait.Broadcast
	// off is the last proof that the peer in a pair has been off; nil if there was none.
	off atomic.Pointer[Off]

	mu sync.Mutex
	// own is what may run on this host. The log's record follows from it.
	own own
	// groups has the groups by name. Each group that has a part in own is among them.
	groups map[string]*Access
	// seen has records from the leader's answers and from callers. One counts only while it is newer than this host's
	// copy of the log, which may lag.
	seen []Record
	// key is that of the own record in the leader's last answer, or "" before the first. The keeper writes to no other
	// key, and so never overwrites unread what an earlier process has left running.
	key string
	// basis is the last version of that record that was applied to own. Its Number only grows while key stays.
	basis Record
	// attempted is the highest Number that this process has sent for key. While the record has a lower one, that write
	// may still arrive.
	attempted uint64

	// endedClean names an earlier process that has ended with nothing running. It repeats the note in [Log.EndedClean],
	// which may not be on the disk yet.
	endedClean string

	// leaving says that this host shuts down, and has begun [Access.Leave].
	leaving        bool
	leavers        map[string]time.Time // when each member has last said that it leaves
	quorumEndHeard time.Time            // when a leaving member has last said that the quorum ends with it
}

// NewKeeper returns the keeper of a host. boot identifies its present boot, and may be empty.
func NewKeeper(log Log, boot string, dog watchdog.Kernel, messages *zap.Logger) *Keeper {
	k := &Keeper{
		log: log, boot: boot, process: rand.Text()[:12], turn: make(chan struct{}, 1), due: wait.NewSignal(),
		own: newOwn(), groups: make(map[string]*Access), leavers: make(map[string]time.Time),
	}
	k.useWatchdog(dog, messages)
	return k
}

const (
	// scopeInterval is how often a host looks for new hosts of its groups.
	scopeInterval = 5 * time.Second
	// retryInterval is the pause after a write has failed.
	retryInterval = time.Second
	// maxWrites limits the attempts of one compare-and-set.
	maxWrites = 5
)

var errContended = errors.New("the record of what runs on that host keeps changing")

// Run writes each change until ctx is done.
func (k *Keeper) Run(ctx context.Context) error {
	scope := time.NewTicker(scopeInterval)
	defer scope.Stop()
	for ctx.Err() == nil {
		// The channel is taken first, so that a change during the writes below is not missed.
		changed := k.log.Changed()
		var later <-chan time.Time
		if k.outdated() || (k.log.IsFencingPair() && !k.hasFinalRecord()) {
			if _, err := k.sync(ctx); err != nil {
				later = time.After(retryInterval)
			}
		}
		if err := k.recordOff(ctx); err != nil {
			later = time.After(retryInterval)
		}
		// The watchdog is relaxed last, once the write above has taken its timeout out of the log.
		k.endReleases()
		select {
		case <-changed:
		case <-k.due:
		case <-scope.C:
			k.mu.Lock()
			k.rescope()
			k.mu.Unlock()
		case <-later:
		case <-ctx.Done():
		}
	}
	return nil
}

// Close is called when all groups have ended. A clean host must say so, or it would be fenced once it is silent. If the
// cluster does not record the clean state before ctx is done, the next process on this host does.
func (k *Keeper) Close(ctx context.Context) {
	if k.flush(ctx) != nil {
		k.NoteCleanEnd(k.CleanProcess())
	}
}

// CleanProcess returns this process's name in the record if it has written one and nothing may run here, or else "".
// The result describes the process's end only if no agent acts any more.
func (k *Keeper) CleanProcess() string {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.attempted == 0 || len(k.own.runs(false)) > 0 {
		return ""
	}
	return k.process
}

// NoteCleanEnd takes the last result of [Keeper.CleanProcess] of a process on this host. Nothing is inherited from its record.
func (k *Keeper) NoteCleanEnd(process string) {
	if process == "" {
		return
	}
	k.mu.Lock()
	k.endedClean = process
	k.mu.Unlock()
	k.log.SetEndedClean(process)
}

// flush blocks until the log has this host's state, or ctx is done.
func (k *Keeper) flush(ctx context.Context) error {
	for k.outdated() {
		changed := k.log.Changed()
		_, err := k.sync(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-changed:
		case <-time.After(retryInterval / 10):
		case <-ctx.Done():
			return err
		}
	}
	return nil
}

// change calls f under the lock, and has the result written. The VIPs and hosts of the groups in only, or of all
// groups, are read before and after f: f may end a group, whose left run needs the last ones, or add a group that has
// none yet.
func (k *Keeper) change(f func(*own), only ...string) {
	k.mu.Lock()
	k.rescope(only...)
	f(&k.own)
	k.rescope(only...)
	k.mu.Unlock()
	k.due.Send()
	k.guard.due.Send()
}

// rescope gives each group, or only some, its present VIPs and hosts. The caller holds k.mu.
func (k *Keeper) rescope(only ...string) {
	for group, p := range k.own.parts {
		if len(only) == 0 || slices.Contains(only, group) {
			s := k.groups[group].members.Scope()
			p.rescope(s.Addresses, s.Hosts)
		}
	}
}

// ownRuns returns what the log must have about this host.
func (k *Keeper) ownRuns() []Run {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.own.runs(false)
}

// Records returns the newest records that this host knows. It does not block.
func (k *Keeper) Records() []Record {
	k.mu.Lock()
	defer k.mu.Unlock()
	return Newest(k.log.Records(), k.seen...)
}

// Newest returns all with each of others that is newer or missing.
func Newest(all []Record, others ...Record) []Record {
	all = slices.Clone(all)
	for _, r := range others {
		if i := slices.IndexFunc(all, func(o Record) bool { return o.Key == r.Key }); i < 0 && r.Key != "" {
			all = append(all, r)
		} else if i >= 0 && all[i].Number < r.Number {
			all[i] = r
		}
	}
	return all
}

// answer says what may run on this host.
func (k *Keeper) answer(q Question) (a Answer) {
	a.Doubted = k.reprobe(q) // first, so that what a probe finds meanwhile is in one of the lists
	k.change(func(o *own) {
		k.seen = Newest(k.seen, q.Own)
		if k.log.Self().owns(q.Yours) {
			k.follow(q.Yours)
		}
		// The group's log has this host as an unreleased holder, of which the record may know nothing, as with data without
		// dirty records. So the service counts as running until a stop is verified.
		if q.Held != nil {
			o.inherit([]Run{{Group: *q.Held, Service: true}}, false)
		}
		if q.Awaits != nil {
			o.await(*q.Awaits)
		}
		// The answer is computed last, so that it covers the evidence that the question has brought.
		a.Runs = o.runs(true)
		a.Unprobed = o.unprobed()
	})
	return a
}

// reprobe has the items probed again for which the question needs a newer result, and returns them.
func (k *Keeper) reprobe(q Question) (all []Run) {
	if q.Age == 0 {
		return nil
	}
	since := time.Now().Add(-q.Age)
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, group := range slices.Sorted(maps.Keys(k.own.parts)) {
		if items := k.groups[group].daemon.Probe(since, q.Probe); items != nil {
			all = append(all, Run{Group: group, Items: items, Hosts: k.own.parts[group].hosts})
		}
	}
	return all
}
