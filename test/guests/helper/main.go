// Command helper runs in a guest of package guests. Under the name writer it is the service. Otherwise it runs the test's
// commands.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

func main() {
	if filepath.Base(os.Args[0]) == "writer" {
		signal.Ignore(unix.SIGTERM) // as a service whose stop fails
		log.Fatal(write(os.Args[1], os.Args[2]))
	}
	log.Fatal(serve(context.Background()))
}

const sector = 512

// write appends a numbered record to the disk ten times a second, and prints each once it is synced. Like a database,
// it looks for the end only at its start.
func write(device, host string) error {
	disk, err := os.OpenFile(device, os.O_RDWR|os.O_SYNC|unix.O_DIRECT, 0)
	if err != nil {
		return err
	}
	page, err := unix.Mmap(-1, 0, 1<<20, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE) // aligned for O_DIRECT
	if err != nil {
		return err
	}
	n := 0
	for ; ; n++ {
		if n*sector%len(page) == 0 {
			if _, err := disk.ReadAt(page, int64(n*sector)); err != nil {
				return err
			}
		}
		if page[n*sector%len(page)] == 0 {
			break
		}
	}
	for ; ; n++ {
		clear(page[:sector])
		record := fmt.Sprintln(n, host)
		copy(page, record)
		if _, err := disk.WriteAt(page[:sector], int64(n*sector)); err != nil {
			return err
		}
		fmt.Print(record)
		time.Sleep(100 * time.Millisecond)
	}
}

// serve runs the first line of each connection in a shell, and answers with the output and the exit code.
func serve(ctx context.Context) error {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", ":23")
	if err != nil {
		return err
	}
	for {
		conn, err := listener.Accept()
		if err != nil {
			return err
		}
		go func() {
			defer conn.Close()
			line, _ := bufio.NewReader(conn).ReadString('\n')
			cmd := exec.CommandContext(ctx, "/bin/sh", "-c", line)
			out, _ := cmd.CombinedOutput()
			fmt.Fprintf(conn, "%sexit %d", out, cmd.ProcessState.ExitCode())
		}()
	}
}
