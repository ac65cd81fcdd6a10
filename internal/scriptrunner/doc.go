// Package scriptrunner runs the operator's checks and hooks, in this process or through the script runner.
//
// The runner is a second process, outside the daemon's sandbox (vipd-scripts.service). It reads the
// configuration file itself and runs only the commands in it. The daemon connects once for each run,
// names the script and passes a pipe for its output. The script is killed when that connection ends,
// unless it is detached. docs/security.md says what this guarantees.
//
// If the runner cannot be used, the daemon runs the script itself and reports a diagnostic.
package scriptrunner
