package control

import (
	"regexp"
	"strings"
)

// quotedCommand matches a command in a hint.
var quotedCommand = regexp.MustCompile("`(?:vipd|systemctl|journalctl) [^`]*`")

// forInstance rewrites the commands in text for the instance that vipd@INSTANCE.service runs. As they are,
// they would act on the default instance.
func forInstance(text, instance string) string {
	if instance == "" || instance == "vipd" {
		return text
	}
	return quotedCommand.ReplaceAllStringFunc(text, func(quoted string) string {
		command := strings.Trim(quoted, "`")
		switch {
		case strings.HasPrefix(command, "vipd ") && !strings.Contains(command, " --config "):
			command += " --config /etc/vipd/" + instance + ".yaml"
		case strings.HasSuffix(command, " vipd"):
			command += "@" + instance
		}
		return "`" + command + "`"
	})
}
