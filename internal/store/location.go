package store

import (
	"net/url"
	"path"
	"strings"
)

// CutObject returns the URL of the store in which an object is, and the name of the object.
func CutObject(location string) (in, name string) {
	u, err := url.Parse(location)
	if err != nil {
		return location, ""
	}
	u.Path, name = path.Split(u.Path)
	u.Path = strings.TrimSuffix(u.Path, "/")
	return u.String(), name
}
