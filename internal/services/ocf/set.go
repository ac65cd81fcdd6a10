package ocf

import (
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"
)

// Record is a resource that may run on this host. It outlives the daemon, whose successor then stops the resource with
// the parameters that it was started with, whatever the configuration says by then.
type Record struct {
	Resource *Resource `json:"resource"`
	Failure  string    `json:"failure,omitempty"` // why its last stop has failed
	// Starting is the timeout of a start whose end was not seen. What it has begun may come up for that long.
	Starting time.Duration `json:"starting,omitempty"`
}

// Set holds the resources of one group on this host. Its methods, and those of its instances, are safe for
// concurrent use.
type Set struct {
	host Runner
	log  *zap.Logger

	mu        sync.Mutex // also guards the instances
	instances []*Instance
	saved     []Record
}

// NewSet returns a set with the resources that an earlier daemon may have left running.
func NewSet(host Runner, log *zap.Logger) *Set {
	s := &Set{host: host, log: log, saved: host.Load()}
	for _, r := range s.saved {
		i := s.Instance(r.Resource)
		i.active = true
		i.failure = r.Failure
		i.starting = r.Starting
		i.settles = time.Now().Add(r.Starting)
	}
	return s
}

// Resources returns the resources in the set.
func (s *Set) Resources() (all []*Resource) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, i := range s.instances {
		all = append(all, i.resource)
	}
	return all
}

// Instance returns the instance of r, which it adds if necessary. The timing of r applies from now on.
func (s *Set) Instance(r *Resource) *Instance {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, i := range s.instances {
		if i.resource.Same(r) {
			i.resource = r
			i.wake()
			return i
		}
	}
	i := &Instance{set: s, resource: r, turn: make(chan struct{}, 1), next: make(chan struct{})}
	s.instances = append(s.instances, i)
	return i
}

// Keep forgets all instances but these, which are in the order of their start.
func (s *Set) Keep(instances []*Instance) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.instances = instances
	s.save()
}

// releasesDisk reports whether the resource mounts a block device that no earlier resource, which stops later, has
// mounted too.
func (i *Instance) releasesDisk() bool {
	i.set.mu.Lock()
	defer i.set.mu.Unlock()
	own, hasDisk := i.resource.disk()
	if !hasDisk {
		return false
	}
	for _, other := range i.set.instances {
		if other == i {
			break
		}
		if device, exists := other.resource.disk(); exists && other.active && device.Same(own) {
			return false
		}
	}
	return true
}

// Confirm takes the operator's word that the resources whose stop has failed do not run. From their next monitor on they
// count as stopped, until they are started or a monitor finds them running.
func (s *Set) Confirm() { s.confirmEach(func(i *Instance) bool { return i.failure != "" }) }

// ConfirmReset is like Confirm for resources whose stop had failed before the host was reset. An agent that only keeps
// failing would otherwise have it reset after each boot.
func (s *Set) ConfirmReset(names []string) {
	s.confirmEach(func(i *Instance) bool { return !i.ran && slices.Contains(names, i.resource.Name) })
}

func (s *Set) confirmEach(chosen func(*Instance) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, i := range s.instances {
		if chosen(i) {
			i.confirmed = true
			i.monitored = time.Time{}
			i.wake()
		}
	}
}

// save stores the records if they have changed. The caller holds s.mu.
func (s *Set) save() {
	var records []Record
	for _, i := range s.instances {
		if i.active {
			records = append(records, Record{i.resource, i.failure, i.starting})
		}
	}
	if slices.Equal(records, s.saved) {
		return
	}
	if err := s.host.Save(records); err != nil { // a full /run must not stop the service
		s.log.Warn("cannot record which OCF resources run; after a crash, vipd would find only those in its configuration", zap.Error(err))
	}
	s.saved = records
}
