package testkit

import (
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
)

// PID reads the id of a process that a script wrote into a file.
func PID(t testing.TB, file string) int {
	t.Helper()
	pid, err := strconv.Atoi(strings.TrimSpace(Read(t, file)))
	if err != nil {
		t.Fatal(err)
	}
	return pid
}

// Running says whether the process runs whose id is in a file: it is not gone, and not a zombie.
func Running(t testing.TB, file string) bool {
	t.Helper()
	stat, err := os.ReadFile("/proc/" + strconv.Itoa(PID(t, file)) + "/stat")
	if err != nil {
		return false
	}
	state := string(stat[strings.LastIndexByte(string(stat), ')')+2])
	return state != "Z" && state != "X"
}

// Crash runs this test program again with an addition to its environment, and kills it as soon as
// ready says yes.
func Crash(t testing.TB, env, what string, ready func() bool) {
	t.Helper()
	again := exec.Command("/proc/self/exe")
	again.Env = append(os.Environ(), env)
	if err := again.Start(); err != nil {
		t.Fatal(err)
	}
	defer again.Wait()
	defer again.Process.Kill()
	Eventually(t, what, ready)
}
