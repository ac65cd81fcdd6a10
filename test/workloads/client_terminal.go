package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// terminalClient types into a program's own client, which keeps one connection. The program must answer each command
// with one line.
type terminalClient struct {
	cmd         *exec.Cmd
	keys        io.WriteCloser
	screen      *bufio.Reader
	quick, slow string // commands whose output is the greeting
}

func connectPostgreSQL(_ context.Context, to endpoint) (client, error) {
	c := &terminalClient{
		quick: fmt.Sprintf("SELECT '%s';", greeting),
		slow:  fmt.Sprintf("SELECT '%s' FROM pg_sleep(%f);", greeting, slowTime.Seconds()),
	}
	server := fmt.Sprintf("host=%s port=%d user=postgres sslmode=disable", to.at.Addr(), to.at.Port())
	return c, c.start(to, "/usr/lib/postgresql/15/bin/psql", "--no-psqlrc", "--tuples-only", "--no-align", server)
}

func connectSamba(_ context.Context, to endpoint) (client, error) {
	c := &terminalClient{quick: "get greeting -"}
	share := fmt.Sprintf("//%s/lab", to.at.Addr())
	return c, c.start(to, "/usr/bin/smbclient", share, "--user=%", "--timeout=120", "--debuglevel=0", "--quiet")
}

// start runs the client as nobody, so that it cannot change the file system that the hosts share.
func (c *terminalClient) start(to endpoint, path string, args ...string) (err error) {
	const nobody = 65534
	c.cmd = &exec.Cmd{Path: path, Args: append([]string{path}, args...), Dir: "/", Env: []string{"LANG=C"}}
	c.cmd.SysProcAttr = &syscall.SysProcAttr{Chroot: to.root, Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	if c.keys, err = c.cmd.StdinPipe(); err != nil {
		return err
	}
	screen, err := c.cmd.StdoutPipe()
	if err != nil {
		return err
	}
	c.cmd.Stderr = c.cmd.Stdout
	c.screen = bufio.NewReader(screen)
	return to.from.Within(c.cmd.Start)
}

func (c *terminalClient) ask(ctx context.Context, slow bool) error {
	defer context.AfterFunc(ctx, func() { _ = c.cmd.Process.Kill() })()
	command := c.quick
	if slow {
		command = c.slow
	}
	_, _ = fmt.Fprintln(c.keys, command) // a client that has ended says why on the screen
	line, err := c.screen.ReadString('\n')
	if err != nil {
		return fmt.Errorf("the client has ended without an answer: %w", err)
	}
	if answer := strings.TrimSpace(line); answer != greeting {
		return fmt.Errorf("the client says %q", answer)
	}
	return nil
}

// close lets the client log out, since servers log a connection that just ends.
func (c *terminalClient) close() {
	_ = c.keys.Close()
	defer time.AfterFunc(patience, func() { _ = c.cmd.Process.Kill() }).Stop()
	_ = c.cmd.Wait() // ask has reported a failure
}
