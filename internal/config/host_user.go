package config

import (
	"errors"
	"fmt"
	"os/user"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/program"
)

// mayNotSetIDs reports whether this process lacks the capabilities for setuid(2) and setgid(2)
// (capabilities(7)), as in the shipped unit.
func mayNotSetIDs() (bool, error) {
	var data [2]unix.CapUserData
	if err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &data[0]); err != nil {
		return false, fmt.Errorf("read the capabilities of vipd: %w", err)
	}
	const wanted = 1<<unix.CAP_SETUID | 1<<unix.CAP_SETGID
	return data[0].Effective&wanted != wanted, nil
}

// account looks up a user and checks that vipd can run scripts as that user. An
// empty name yields the zero User, which means vipd's own.
func (h host) account(r *reader, v value, name string) program.User {
	if name == "" {
		return program.User{}
	}
	unusable := program.User{Name: name}
	u, err := user.Lookup(name)
	switch _, unknown := errors.AsType[user.UnknownUserError](err); {
	case unknown:
		r.refuse(v, "write one of those in /etc/passwd, or make it: useradd --system "+name, "this host has no user %s", quote(name))
		return unusable
	case h.uid != 0:
		r.refuse(v, "run vipd as root, or leave user out", "only root can run a script as another user, and vipd runs as %s", userName(h.uid))
		return unusable
	case h.cannotSetIDs:
		r.refuse(v, "let the script runner run it (see \"Sandbox\" in /usr/share/doc/vipd/docs/install.md), or give vipd CAP_SETUID, CAP_SETGID and CAP_KILL",
			"vipd lacks the capabilities to run a script as another user")
		return unusable
	}
	var credential *syscall.Credential
	if err == nil {
		credential, err = credentialOf(u)
	}
	if err != nil {
		r.refuse(v, "/etc/passwd and /etc/group must be readable", "the user %s cannot be looked up: %v", quote(name), err)
		return unusable
	}
	return program.User{Name: name, Credential: credential, Home: u.HomeDir}
}

// credentialOf returns a user's UID, GID and supplementary groups.
func credentialOf(u *user.User) (*syscall.Credential, error) {
	groups, err := u.GroupIds()
	if err != nil {
		return nil, err
	}
	ids := make([]uint32, 0, 2+len(groups))
	for _, text := range append([]string{u.Uid, u.Gid}, groups...) {
		id, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			return nil, fmt.Errorf("%q is not an id", text)
		}
		ids = append(ids, uint32(id))
	}
	return &syscall.Credential{Uid: ids[0], Gid: ids[1], Groups: ids[2:]}, nil
}
