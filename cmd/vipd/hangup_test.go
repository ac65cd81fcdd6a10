package main

import (
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestOnlyCommandsThatChangeSomethingSurviveTheirTerminal(t *testing.T) {
	for want, commands := range map[bool]string{
		true: "cutover --rollback,--config /etc/vipd/a.yaml cutover 10.11.12.5,init,join 10.11.12.4,leave,remove vm2,transfer,switchover," +
			"spread,drill,pause,resume,service stop,pair off,witness add u,detect 1s,rotate,reload --all,restart,recover,release",
		false: "run,runner,witness serve,status --watch,events --follow,doctor,import a,check,nonsense,",
	} {
		for command := range strings.SplitSeq(commands, ",") {
			if survivesTerminal(strings.Fields(command)) != want {
				t.Errorf("vipd %s: want %t", command, want)
			}
		}
	}
}

func TestCommandFinishesAfterAHangupAndWithClosedOutput(t *testing.T) {
	t.Parallel()
	socket := t.TempDir() + "/s"
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	reader, closed, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	reader.Close()
	defer closed.Close()
	cmd := exec.Command(os.Args[0], "rotate", "--socket", socket)
	cmd.Env = append(os.Environ(), asVipd+"=1")
	cmd.Stdout = closed
	cmd.Stderr = closed
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	server := http.Server{ReadTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		cmd.Process.Signal(syscall.SIGHUP)
		cmd.Process.Signal(syscall.SIGHUP)
		io.WriteString(w, "{}")
	})}
	defer server.Close()
	go server.Serve(listener)
	if cmd.Wait(); !cmd.ProcessState.Exited() {
		t.Errorf("the command has ended with %v", cmd.ProcessState)
	}
}
