// Suites assigns each Go test to one suite, and each suite to a tier. tools/test runs it in the module's root.
//
//	suites NAME       prints the arguments of `go test` for a suite, one on each line
//	suites left-out   says what `make test` leaves to the other tiers
package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "suites:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 1 {
		return errors.New("usage: suites NAME|left-out")
	}
	tests, err := findTests(os.DirFS("."))
	if err != nil {
		return err
	}
	members, err := assign(tests)
	if err != nil {
		return err
	}
	if args[0] == "left-out" {
		fmt.Print(leftOut(members))
		return nil
	}
	for _, s := range suites {
		if s.name == args[0] && !s.external {
			fmt.Println(strings.Join(s.arguments(members[s.name]), "\n"))
			return nil
		}
	}
	return fmt.Errorf("tools/test has no suite %s: see test/suites/table.go", args[0])
}

func leftOut(members map[string][]test) string {
	count := make(map[tier]int)
	for _, s := range suites {
		count[s.tier] += len(members[s.name])
	}
	return fmt.Sprintf(`These were the %d quick tests. Left out:
  sudo make ci       %d slower tests, the linters, the race detector and the upgrade from the last release
  sudo make verify   %d long tests, the manual, models, mutants, older releases and kernels, and the packages
`, count[tierTest], count[tierCI], count[tierVerify])
}
