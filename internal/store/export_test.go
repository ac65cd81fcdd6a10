package store

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// OpenWith is Open, and reaches the metadata service of the virtual machine by another dialer.
func OpenWith(location, file string, dial dialer) (*Store, error) { return open(location, file, dial) }

// Bulk is the size of the upload that Try lets be overtaken.
const Bulk = slowUploadSize

// MakeContainer makes the bucket or the container of a store, and says whether it is there.
func (s *Store) MakeContainer(ctx context.Context) (bool, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPut, strings.TrimSuffix(s.base, "/"), nil)
	if err != nil {
		return false, err
	}
	k, err := s.keys.keys(ctx)
	if err != nil {
		return false, err
	}
	path := r.URL.Path
	if k["azure_account_key"] != "" {
		r.URL.Path += "\nrestype:container" // signed so, and sent as a query
	}
	if err := s.sign(r, uploadOf(nil).sum, k, time.Now()); err != nil {
		return false, err
	}
	if r.URL.Path != path {
		r.URL.Path, r.URL.RawQuery = path, "restype=container"
	}
	answer, err := s.transport.RoundTrip(r)
	if err != nil {
		return false, nil // not yet
	}
	defer answer.Body.Close()
	return answer.StatusCode/100 == 2 || answer.StatusCode == http.StatusConflict, nil
}

// FailLargeWrites makes the large upload of a trial fail before its body is read.
func (s *Store) FailLargeWrites() {
	s.transport.Proxy = func(r *http.Request) (*url.URL, error) {
		if r.ContentLength > slowUploadSize/2 {
			return nil, errors.New("too large")
		}
		return nil, nil
	}
}
