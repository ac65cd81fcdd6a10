package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestASignalEndsACommandThatWaitsForInput(t *testing.T) {
	fifo := filepath.Join(t.TempDir(), "vipd.yaml")
	if err := unix.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	writer, err := os.OpenFile(fifo, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	stdin, typist := io.Pipe()
	defer typist.Close()
	for _, command := range []string{"check -", "check " + fifo, "check --config " + fifo, "import " + fifo, "join 10.11.12.4 --token - --socket " + fifo} {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		code := make(chan int, 1)
		go func() { code <- run(ctx, strings.Fields(command), stdin, io.Discard, io.Discard) }()
		select {
		case got := <-code:
			if got == 0 {
				t.Errorf("vipd %s succeeded", command)
			}
		case <-time.After(10 * time.Second):
			t.Errorf("vipd %s still waits", command)
		}
		cancel()
	}
}
