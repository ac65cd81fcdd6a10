package lab

import "regexp"

var waits = regexp.MustCompile(`(?m)^waiting for .*\n`)

// WithoutWaits removes the lines in which a command says what it waits for. Whether they appear depends on its speed.
func WithoutWaits(printed string) string { return waits.ReplaceAllString(printed, "") }
