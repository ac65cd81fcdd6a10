package lab

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	startTimeout = 20 * time.Second // until READY=1
	stopTimeout  = 20 * time.Second // from SIGTERM to SIGKILL
)

// Service describes a daemon as for systemd. The comments name systemd's settings
// (systemd.service(5)).
type Service struct {
	Name         string        // the output goes to <Name>.log in the host's directory
	Start        []string      // ExecStart
	Notify       bool          // Type=notify: the service counts as started when it has sent READY=1 (sd_notify(3)); otherwise Type=simple
	Restart      bool          // Restart=always
	RestartDelay time.Duration // RestartSec; 0 means systemd's default, 100 ms
	Environment  []string      // Environment, as "GOMAXPROCS=1"
}

// Daemon is a running service of a host, with its supervision.
type Daemon struct {
	host    *Host
	service Service

	mu     sync.Mutex
	pid    int
	starts []time.Time
	life   *life // the present supervision: from the start to Stop, or to the next reboot of the host
}

// life is one run of the supervision.
type life struct {
	ending chan struct{} // closed when the daemon is to end
	lost   bool          // the host lost its power, so nothing is restarted; set before ending is closed
	ended  chan struct{} // closed when the daemon has ended
}

// StartService starts the service and supervises it until Stop or the end of the lab. A reboot of
// the host kills the service and then starts the service again, as an enabled unit. StartService
// returns when the service has started. With Notify that is when the program reports that it is
// ready; after 20 s without the report StartService returns an error.
func (h *Host) StartService(s Service) (*Daemon, error) {
	if s.RestartDelay == 0 {
		s.RestartDelay = 100 * time.Millisecond
	}
	d := &Daemon{host: h, service: s}
	if err := d.begin(); err != nil {
		return nil, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.daemons = append(h.daemons, d)
	return d, nil
}

// begin starts the supervision, and waits until the service has started.
func (d *Daemon) begin() error {
	var ready *readiness
	if d.service.Notify {
		var err error
		if ready, err = listenReady(filepath.Join(d.host.Dir, d.service.Name+".notify")); err != nil {
			return err
		}
		defer ready.close()
	}
	l := &life{ending: make(chan struct{}), ended: make(chan struct{})}
	cmd, err := d.exec(l)
	if err != nil {
		return err
	}
	d.mu.Lock()
	d.life = l
	d.mu.Unlock()
	go d.supervise(cmd, l)
	if ready == nil {
		return nil
	}
	if err := ready.wait(l.ended); err != nil {
		threads := d.abort()
		return fmt.Errorf("start %s on %s: %w; %sits log:\n%s", d.service.Name, d.host.Name, err, threads, d.Log())
	}
	return nil
}

// abort ends a program that hangs, and returns where its threads were in the kernel. A Go program writes the stacks of
// its goroutines to the log.
func (d *Daemon) abort() (threads string) {
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/wchan", d.PID())) // the pattern is valid
	for _, file := range files {
		if function, err := os.ReadFile(file); err == nil {
			threads += "a thread is in " + string(function) + "; "
		}
	}
	l := d.end(false)
	_ = d.Signal(unix.SIGABRT) // it may have ended
	select {
	case <-l.ended:
	case <-time.After(time.Second):
	}
	return threads
}

// exec starts the program once. It holds d.mu, so that after end there is either a process to
// signal, or no process will start.
func (d *Daemon) exec(l *life) (*exec.Cmd, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if l.over() {
		return nil, errors.New("it is to end")
	}
	cmd, err := d.command(d.service.Start)
	if err == nil {
		err = d.host.ns.start(cmd)
	}
	if err != nil {
		return nil, fmt.Errorf("start %s on %s: %w", d.service.Name, d.host.Name, err)
	}
	d.pid = cmd.Process.Pid
	d.starts = append(d.starts, time.Now())
	return cmd, nil
}

// command prepares a program with the environment and the output that systemd gives to a service.
func (d *Daemon) command(args []string) (*exec.Cmd, error) {
	log, err := os.OpenFile(d.LogFile(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = d.host.Dir, log, log
	cmd.Env = []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LANG=C.UTF-8"}
	cmd.Env = append(cmd.Env, d.service.Environment...)
	if d.service.Notify {
		cmd.Env = append(cmd.Env, "NOTIFY_SOCKET="+filepath.Join(d.host.Dir, d.service.Name+".notify"))
	}
	return cmd, nil
}

// supervise waits for the end of the program and starts the program again, until the supervision
// ends.
func (d *Daemon) supervise(cmd *exec.Cmd, l *life) {
	defer close(l.ended)
	for {
		_ = cmd.Wait() // with Restart=always the exit status makes no difference
		d.gone()
		cmd.Stdout.(*os.File).Close()
		if l.over() && l.lost {
			return
		}
		if !d.service.Restart || !l.lastsFor(d.service.RestartDelay) {
			return
		}
		var err error
		if cmd, err = d.exec(l); err != nil {
			return
		}
	}
}

func (l *life) over() bool { return !l.lastsFor(0) }

// lastsFor waits for pause, and reports whether the supervision still goes on.
func (l *life) lastsFor(pause time.Duration) bool {
	select {
	case <-l.ending:
		return false
	default:
	}
	if pause == 0 {
		return true
	}
	select {
	case <-l.ending:
		return false
	case <-time.After(pause):
		return true
	}
}

// PID returns the process id of the running program; 0 between two runs.
func (d *Daemon) PID() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.pid
}

// Starts lists the times at which the program was started, oldest first.
func (d *Daemon) Starts() []time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.starts)
}

func (d *Daemon) gone() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.pid = 0
}

// Signal sends a signal to the process group of the program. Children with a process group of their
// own, such as hooks, do not get the signal.
func (d *Daemon) Signal(sig unix.Signal) error {
	pid := d.PID()
	if pid == 0 {
		return fmt.Errorf("signal %s on %s: it is not running", d.service.Name, d.host.Name)
	}
	if err := unix.Kill(-pid, sig); err != nil {
		return fmt.Errorf("signal %s on %s: %w", d.service.Name, d.host.Name, err)
	}
	return nil
}

// Stop ends the service as `systemctl stop` does: with SIGTERM, and after 20 s with SIGKILL, which
// is an error. Restart can start a stopped service again.
func (d *Daemon) Stop() error { return d.StopWithin(stopTimeout) }

// StopWithin is Stop with another limit.
func (d *Daemon) StopWithin(limit time.Duration) error {
	l := d.end(false)
	select {
	case <-l.ended:
		return nil
	default:
	}
	_ = d.Signal(unix.SIGTERM) // the process may just have ended
	select {
	case <-l.ended:
		return nil
	case <-time.After(limit):
	}
	_ = d.Signal(unix.SIGKILL)
	<-l.ended
	return fmt.Errorf("stop %s on %s: it was still there %v after SIGTERM", d.service.Name, d.host.Name, limit)
}

// Kill ends the service with SIGKILL and waits for its end. It is not restarted.
func (d *Daemon) Kill() { d.losePower() }

// Restart stops the service and starts it again.
func (d *Daemon) Restart() error {
	if err := d.Stop(); err != nil {
		return err
	}
	return d.begin()
}

// end ends the supervision, but does not signal the process.
func (d *Daemon) end(lost bool) *life {
	d.mu.Lock()
	defer d.mu.Unlock()
	select {
	case <-d.life.ending:
	default:
		d.life.lost = lost
		close(d.life.ending)
	}
	return d.life
}

// losePower kills the daemon at once. It reports whether the daemon was running.
func (d *Daemon) losePower() bool {
	l := d.end(true)
	_ = d.Signal(unix.SIGKILL)
	<-l.ended
	return l.lost
}

// LogFile returns the path of the service's output.
func (d *Daemon) LogFile() string { return filepath.Join(d.host.Dir, d.service.Name+".log") }

// Log returns the output of the service, for error messages.
func (d *Daemon) Log() string {
	text, err := os.ReadFile(d.LogFile())
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err.Error()
	}
	return strings.TrimSpace(string(text))
}
