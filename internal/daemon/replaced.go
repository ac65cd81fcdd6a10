package daemon

import (
	"os"
	"strings"
)

// replaced reports whether a process's executable has been replaced on disk, as
// by a package upgrade. exe is the path of its exe link; see proc_pid_exe(5).
func replaced(exe string) bool {
	program, err := os.Readlink(exe)
	path, gone := strings.CutSuffix(program, " (deleted)")
	if err != nil || !gone {
		return false
	}
	_, err = os.Stat(path)
	return err == nil
}
