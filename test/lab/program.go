package lab

import (
	"bytes"
	"errors"
	"fmt"
	"os/exec"
	"strings"

	"github.com/vipd/vipd/internal/hint"
)

// run runs a program of the machine to its end. The error contains the output to stderr.
func run(args ...string) error { return runWith("", args...) }

// runWith is run with an input for the program.
func runWith(stdin string, args ...string) error {
	cmd := exec.Command(args[0], args[1:]...)
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stderr = strings.NewReader(stdin), &stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(args, " "), err, bytes.TrimSpace(stderr.Bytes()))
	}
	return nil
}

// need returns an error with a hint if a program is not installed.
func need(program, debianPackage string) error {
	if _, err := exec.LookPath(program); err != nil {
		return hint.Add(errors.New("the program "+program+" is not installed"), "apt-get install "+debianPackage)
	}
	return nil
}
