package scriptrunner

import "strings"

// ProcessName returns the name of the process that has this command line, or "" if it begins with no program.
// The line may also be the title that a daemon gives itself, as in "nginx: master process /usr/sbin/nginx".
func ProcessName(commandLine string) string {
	words := strings.Fields(commandLine)
	if len(words) == 0 {
		return ""
	}
	return strings.TrimSuffix(words[0][strings.LastIndexByte(words[0], '/')+1:], ":")
}
