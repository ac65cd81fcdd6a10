package lab

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// namePrefix begins the name of each namespace of each lab: vipdlab<pid of the lab's
// process>-<random>-<host>.
const namePrefix = "vipdlab"

// reapScript waits for the end of its stdin. Then it kills the processes in the lab's namespaces,
// and removes the namespaces, the control groups, the loop devices over its files, the mounts below
// the lab's directory, and last the directory. As long as the directory exists, something is left. The arguments are the name of the
// lab and the directory for temporary files.
//
// A program that waits for a disk can't be killed, so the script first aborts the FUSE connections
// of the disks. The number of a connection is that of its device. The script repeats the kill until
// a namespace has no processes, since a process may have started another just before its end. It does not read the
// lists of mounts with the shell, which can skip lines while they change.
const reapScript = `
cat >/dev/null
connections=$2/$1/connections
grep -F " $2/$1/" /proc/self/mountinfo | while read -r id parent device root path rest; do
  case $path in "$2/$1"/*) ;; *) continue ;; esac
  [ -d "$connections" ] || { mkdir "$connections" && mount -t fusectl vipdlab "$connections"; }
  [ ! -e "$connections/${device#0:}" ] || echo 1 >"$connections/${device#0:}/abort"
done
for path in ` + netnsDir + `/"$1"-*; do
  [ -e "$path" ] || continue
  ns=${path##*/}
  for try in $(seq 500); do
    pids=$(ip netns pids "$ns")
    [ -n "$pids" ] || break
    kill -KILL $pids 2>/dev/null
    sleep 0.02
  done
  ip netns del "$ns"
done
left=
for group in $(find ` + unified + ` -type d -name "$1-*" 2>/dev/null); do
  for try in $(seq 100); do
    find "$group" -depth -type d -exec rmdir {} + 2>/dev/null
    [ -d "$group" ] || continue 2
    sleep 0.02
  done
  left=$group
done
for backing in /sys/block/loop*/loop/backing_file; do
  read -r file 2>/dev/null <"$backing" || continue
  device=${backing#/sys/block/}
  case $file in "$2/$1"/*) losetup --detach "/dev/${device%%/*}" ;; esac
done
mounts=$(grep -F " $2/$1/" /proc/mounts)
echo "$mounts" | while read -r device path rest; do
  case $path in "$2/$1"/*) umount -l "$path" ;; esac
done
[ -n "$left" ] || ls -d ` + netnsDir + `/"$1"-* 2>/dev/null || rm -rf --one-file-system -- "$2/$1"
`

// reaper is a process that removes a lab when the pipe to the reaper closes: because the lab is
// closed, or because the lab's process has died for any reason.
type reaper struct {
	prefix string
	pipe   io.Closer
	cmd    *exec.Cmd
	stderr strings.Builder
	once   sync.Once
	err    error
}

// startReaper starts the reaper in a session of its own, so that Ctrl-C ends the lab's process but
// not the reaper.
func startReaper(prefix string) (*reaper, error) {
	r := &reaper{prefix: prefix, cmd: exec.Command("/bin/sh", "-c", reapScript, "reaper", prefix, os.TempDir())}
	r.cmd.SysProcAttr = &unix.SysProcAttr{Setsid: true}
	r.cmd.Stderr = &r.stderr
	pipe, err := r.cmd.StdinPipe()
	if err != nil {
		return nil, fmt.Errorf("start the lab's reaper: %w", err)
	}
	r.pipe = pipe
	if err := r.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start the lab's reaper: %w", err)
	}
	return r, nil
}

// reap has the lab removed, waits for the end, and checks that nothing is left.
func (r *reaper) reap() error {
	r.once.Do(func() { r.err = r.removeAll() })
	return r.err
}

func (r *reaper) removeAll() error {
	err := errors.Join(r.pipe.Close(), r.cmd.Wait())
	if err != nil {
		return fmt.Errorf("remove the lab: %w: %s", err, strings.TrimSpace(r.stderr.String()))
	}
	if left := traces(r.prefix); len(left) > 0 {
		return fmt.Errorf("remove the lab: left are %s", strings.Join(left, " "))
	}
	return nil
}

// traces lists the namespaces and directories whose names begin with prefix.
func traces(prefix string) []string {
	var found []string
	for _, dir := range []string{netnsDir, os.TempDir()} {
		paths, _ := filepath.Glob(filepath.Join(dir, prefix+"*")) // fails only for malformed patterns
		found = append(found, paths...)
	}
	return found
}

// sweep removes what is left of labs whose process is dead.
func sweep() error {
	stale := map[string]bool{}
	for _, path := range traces(namePrefix) {
		if prefix, pid, ok := labOf(filepath.Base(path)); ok && !alive(pid) {
			stale[prefix] = true
		}
	}
	for prefix := range stale {
		if err := run("/bin/sh", "-c", reapScript, "sweep", prefix, os.TempDir()); err != nil {
			return fmt.Errorf("sweep up the lab %s: %w", prefix, err)
		}
	}
	return nil
}

// labOf returns the name and the process id of a lab from the name of one of its namespaces or of
// its directory.
func labOf(name string) (prefix string, pid int, ok bool) {
	parts := strings.Split(name, "-")
	if len(parts) < 2 {
		return "", 0, false
	}
	pid, err := strconv.Atoi(strings.TrimPrefix(parts[0], namePrefix))
	return parts[0] + "-" + parts[1], pid, err == nil
}

func alive(pid int) bool { return !errors.Is(unix.Kill(pid, 0), unix.ESRCH) }
