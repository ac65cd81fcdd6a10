package thirdvote

import (
	"context"
	"sync"

	"github.com/vipd/vipd/internal/store"
)

// Stores opens the objects of all groups. Those in one store share its credentials, so that the identity of
// this machine is fetched once. The objects follow a reload of witness.credentials_file.
type Stores struct {
	File func() string // returns the current path of the credentials file

	mu     sync.Mutex
	opened string                  // the path with which open was opened
	open   map[string]*store.Store // by URL
}

// Object returns the object at a URL.
func (s *Stores) Object(location string) (store.Register, error) {
	r := reloadable{s, location}
	if _, err := r.current(); err != nil {
		return nil, err
	}
	return r, nil
}

// Try tests whether the store at a URL can keep a witness. It reads the credentials again, and uses its own connections.
func (s *Stores) Try(ctx context.Context, location string) error {
	tried, err := store.Open(location, s.File())
	if err != nil {
		return err
	}
	defer tried.Close()
	_, err = tried.Try(ctx)
	return err
}

// at returns the store at a URL, opened with the current credentials.
func (s *Stores) at(location string) (*store.Store, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if file := s.File(); s.open == nil || file != s.opened {
		for _, old := range s.open {
			old.Close()
		}
		s.opened = file
		s.open = make(map[string]*store.Store)
	}
	if s.open[location] == nil {
		opened, err := store.Open(location, s.opened)
		if err != nil {
			return nil, err
		}
		s.open[location] = opened
	}
	return s.open[location], nil
}

// reloadable is an object of [Stores].
type reloadable struct {
	stores   *Stores
	location string
}

func (r reloadable) current() (store.Register, error) {
	in, name := store.CutObject(r.location)
	s, err := r.stores.at(in)
	if err != nil {
		return nil, err
	}
	return s.Register(name), nil
}

// Read implements [store.Register].
func (r reloadable) Read(ctx context.Context, unless store.Version) ([]byte, store.Version, error) {
	object, err := r.current()
	if err != nil {
		return nil, "", err
	}
	return object.Read(ctx, unless)
}

// Swap implements [store.Register].
func (r reloadable) Swap(ctx context.Context, is store.Version, content []byte) (store.Version, error) {
	object, err := r.current()
	if err != nil {
		return "", err
	}
	return object.Swap(ctx, is, content)
}
