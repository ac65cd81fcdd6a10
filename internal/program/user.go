package program

import (
	"fmt"
	"syscall"
)

// User is an account of this host. The zero value is the user of this process.
type User struct {
	// Name is the name of the account.
	Name string
	// Credential holds the account's UID, GID and supplementary groups. If Name
	// is set and Credential is nil, [Start] fails.
	Credential *syscall.Credential
	// Home is HOME for the program; empty means /root.
	Home string
}

// validate rejects a name without a Credential: the script would run as root.
func (u User) validate() error {
	if u.Name != "" && u.Credential == nil {
		return fmt.Errorf("the user %s has not been resolved", u.Name)
	}
	return nil
}

func (u User) home() string {
	if u.Home == "" {
		return "/root"
	}
	return u.Home
}
