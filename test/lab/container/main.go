// Command container is the init of an unprivileged container, and does the container's part in the delegation of a BPF
// token. It prints the descriptor of a new BPF file system. A line on standard input says that the host has configured
// and created that; the command then mounts it, and prints another line. It ends with its input.
package main

import (
	"bufio"
	"fmt"
	"log"
	"os"

	"golang.org/x/sys/unix"
)

func main() {
	context, err := unix.Fsopen("bpf", 0)
	if err != nil {
		log.Fatal("open a BPF file system: ", err)
	}
	fmt.Println(context)
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		if err := mount(context); err != nil {
			log.Fatal("mount the BPF file system: ", err)
		}
		fmt.Println("mounted")
	}
}

func mount(context int) error {
	detached, err := unix.Fsmount(context, 0, 0)
	if err != nil {
		return err
	}
	return unix.MoveMount(detached, "", unix.AT_FDCWD, "/sys/fs/bpf", unix.MOVE_MOUNT_F_EMPTY_PATH)
}
