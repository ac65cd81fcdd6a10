package main

import (
	"bufio"
	"strings"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
)

// dryRun is the name of the flag with which a command only says what it would do.
const dryRun = "dry-run"

// dryRunFlag adds the flag --dry-run to c.
func dryRunFlag(c *cobra.Command, dry *bool) {
	c.Flags().BoolVar(dry, dryRun, false, "show what would happen without changing anything")
}

// withConfirmation makes c ask for confirmation before it runs, and adds the flag
// --yes. If standard input is not a terminal, c runs without asking.
func withConfirmation(c *cobra.Command, question string) *cobra.Command {
	yes := c.Flags().BoolP("yes", "y", false, "do not ask for confirmation")
	run := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		dry, _ := c.Flags().GetBool(dryRun) // false if c has no such flag
		if !*yes && !dry && display.IsTerminal(c.InOrStdin()) {
			typed := strings.Join(append([]string{c.CommandPath()}, args...), " ")
			if !promptYesNo(c, display.Plain(typed+": "+question)) {
				return &control.Error{Message: "nothing was done", Code: control.CodeFailed}
			}
		}
		return run(c, args)
	}
	return c
}

// promptYesNo asks a question, and reports whether the answer is yes.
func promptYesNo(c *cobra.Command, question string) bool {
	c.PrintErr(question + " [y/N] ")
	answer := make(chan string, 1)
	go func() { // Ctrl-C does not interrupt Read; the goroutine ends with the process
		line, _ := bufio.NewReader(c.InOrStdin()).ReadString('\n') // no answer is a no
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case line := <-answer:
		return line == "y" || line == "yes"
	case <-c.Context().Done():
		c.PrintErrln()
		return false
	}
}
