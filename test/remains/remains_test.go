package main

import (
	"os"
	"testing"
	"time"
)

func TestTheExitCodeOfTheCommandStays(t *testing.T) {
	if code := run([]string{"/bin/sh", "-c", "exit 7"}, time.Second, os.Stderr); code != 7 {
		t.Errorf("exit code %d, want 7", code)
	}
}
