package config

import (
	"fmt"
	"strconv"
)

// umask reads a file mode creation mask, and returns it as four digits. As in a shell, the digits are always octal.
func (r *reader) umask(v value) string {
	text, ok := r.text(v)
	if !ok {
		return ""
	}
	const permissionBits = 9
	mask, err := strconv.ParseUint(text, 8, permissionBits)
	if err != nil {
		r.refuse(v, `write three octal digits, as for umask in a shell: "077" keeps new files private`, "%s is not a umask", quote(text))
		return ""
	}
	return fmt.Sprintf("%04o", mask)
}
