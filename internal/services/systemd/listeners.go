package systemd

import (
	"cmp"
	"context"
	"io/fs"
	"net/netip"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/godbus/dbus/v5"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/netstate"
)

// This file finds the ports on which a unit serves. The kernel lists all listening sockets of the host, and they are
// attributed to the unit by the best means that this process is allowed. The result says whether it is complete, so
// that no warning rests on a guess.

// Listeners returns the IP sockets on which a unit and its members listen. known is false if there may be others.
func (Bus) Listeners(ctx context.Context, unit string) (found []netstate.Listener, known bool, err error) {
	all, err := netstate.Listeners()
	if err != nil {
		return nil, false, err
	}
	err = attempt(ctx, func(c *conn) error {
		r := &reader{conn: c}
		found = nil
		known = true
		for _, name := range r.family(ctx, unit) {
			switch path.Ext(name) {
			case ".socket":
				found = append(found, r.listenOf(ctx, name)...)
			case ".service":
				own, complete := r.socketsOf(ctx, name, all)
				found = append(found, own...)
				known = known && complete
			}
		}
		return r.err
	})
	return found, known, err
}

// family returns a unit with its members and its triggers, and theirs.
func (r *reader) family(ctx context.Context, unit string) []string {
	all := []string{unit}
	for i := 0; i < len(all); i++ {
		for _, name := range slices.Concat(r.members(ctx, all[i]), read[[]string](ctx, r, all[i], "Unit", "TriggeredBy")) {
			if !slices.Contains(all, name) {
				all = append(all, name)
			}
		}
	}
	return all
}

// listenOf returns the IP addresses of an active socket unit, whose sockets belong to systemd.
func (r *reader) listenOf(ctx context.Context, unit string) (found []netstate.Listener) {
	if read[string](ctx, r, unit, "Unit", "ActiveState") != "active" {
		return nil
	}
	var v dbus.Variant
	var entries []struct{ Kind, Address string }
	r.err = cmp.Or(r.err, r.bus.Object(busName, unitPath(unit)).CallWithContext(ctx, properties+".Get", 0, busName+".Socket", "Listen").Store(&v))
	if r.err != nil || v.Store(&entries) != nil {
		return nil
	}
	for _, e := range entries {
		if at, err := netip.ParseAddrPort(e.Address); err == nil {
			found = append(found, netstate.Listener{At: at, UDP: e.Kind == "Datagram"})
		}
	}
	return found
}

// socketsOf selects the sockets of a service. It goes by the control group that has created each. Without one, as
// before Linux 5.8 or with only cgroup v1, a command reads the descriptors. The daemon may not, and goes by the user.
func (r *reader) socketsOf(ctx context.Context, unit string, all []netstate.Listener) (own []netstate.Listener, known bool) {
	pids, err := r.processes(ctx, unit)
	r.err = cmp.Or(r.err, err)
	if len(pids) == 0 {
		return nil, true
	}
	groups := groupIDs(read[string](ctx, r, unit, "Service", "ControlGroup"))
	if len(groups) > 0 && !slices.ContainsFunc(all, func(l netstate.Listener) bool { return l.Group == 0 }) {
		return slices.DeleteFunc(slices.Clone(all), func(l netstate.Listener) bool { return !slices.Contains(groups, l.Group) }), true
	}
	if own, err := netstate.OpenIn(pids, all); err == nil {
		return own, true
	}
	var users []uint32
	for _, pid := range pids {
		users = append(users, userOf(pid))
	}
	own = slices.DeleteFunc(slices.Clone(all), func(l netstate.Listener) bool { return l.User == 0 || !slices.Contains(users, l.User) })
	return own, !slices.Contains(users, 0)
}

// groupIDs returns the IDs of a control group and of those below it in the unified hierarchy; nil if there is none.
func groupIDs(group string) (ids []uint64) {
	for _, root := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"} {
		var mounted unix.Statfs_t
		if group == "" || unix.Statfs(root, &mounted) != nil || mounted.Type != unix.CGROUP2_SUPER_MAGIC {
			continue
		}
		_ = filepath.WalkDir(root+group, func(name string, entry fs.DirEntry, err error) error { // a group may end meanwhile
			var stat syscall.Stat_t
			if err == nil && entry.IsDir() && syscall.Stat(name, &stat) == nil {
				ids = append(ids, stat.Ino)
			}
			return nil
		})
	}
	return ids
}

// userOf returns the effective user of a process, or 0 if that is not known (proc_pid_status(5)).
func userOf(pid uint32) uint32 {
	status, _ := os.ReadFile("/proc/" + strconv.FormatUint(uint64(pid), 10) + "/status") // an empty one names no user
	for line := range strings.Lines(string(status)) {
		if f := strings.Fields(line); len(f) > 2 && f[0] == "Uid:" {
			id, _ := strconv.ParseUint(f[2], 10, 32)
			return uint32(id)
		}
	}
	return 0
}
