package daemon

import "github.com/vipd/vipd/internal/store"

// OpenObject opens the object at a URL, with the credentials in credentialsFile
// or, if that is empty, with this machine's cloud identity.
func OpenObject(location, credentialsFile string) (store.Register, error) {
	in, name := store.CutObject(location)
	s, err := store.Open(in, credentialsFile)
	if err != nil {
		return nil, err
	}
	return s.Register(name), nil
}
