package main

import (
	"context"
	"fmt"
	"regexp"
	"strings"
)

// A program's log is its unit's journal and its files, on all hosts. The backend's complaints count too, since a
// proxy may pass on what it should not have got.

// logFiles is the start of a command that finds the files. The others in /var/log are those of the package manager.
const logFiles = "find /var/log/{apache2,nginx,postgresql,redis,samba} -type f"

func (s *site) clearLogs(ctx context.Context) error {
	s.backend.takeLog()
	return s.everywhere(ctx, logFiles+` -exec truncate --no-create --size 0 {} +
journalctl --sync; rm -f /run/row.cursor; journalctl --lines 1 --cursor-file /run/row.cursor`)
}

// readLogs returns the lines since clearLogs.
func (s *site) readLogs(ctx context.Context) ([]string, error) {
	script := fmt.Sprintf(`%s -exec cat {} +
journalctl --sync; journalctl --quiet --output cat --after-cursor "$(cat /run/row.cursor)" --unit %s`,
		logFiles, s.program.unit)
	lines := s.backend.takeLog()
	for _, host := range s.hosts {
		text, err := run(ctx, host, script)
		if err != nil {
			return nil, err
		}
		lines = append(lines, strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })...)
	}
	return lines, nil
}

var number = regexp.MustCompile(`\d+`)

// typicalExcess returns a line of the kind of which log has the most beyond those of control. Lines are of one kind if
// they differ only in numbers.
func typicalExcess(log, control []string) (example string) {
	excess := make(map[string]int)
	for _, line := range control {
		excess[number.ReplaceAllString(line, "")]--
	}
	most := 0
	for _, line := range log {
		kind := number.ReplaceAllString(line, "")
		excess[kind]++
		if excess[kind] > most {
			most = excess[kind]
			example = line
		}
	}
	return example
}
