package diag

import (
	"strings"
	"time"
)

// The codes for an operator's work on the service.
var (
	CodeServiceStopped = declare("service_stopped",
		"`vipd service stop` keeps the service stopped on all hosts")
	CodeServiceUnmanaged = declare("service_unmanaged",
		"`vipd service unmanage` is in effect on a host")
	CodeServiceRunsUnmanaged = declare("service_runs_unmanaged",
		"an item of `services` runs on an unmanaged host")
)

// HaltReason is why no member holds after `vipd service stop`. Members send it to each other.
const HaltReason = "an operator has stopped the service"

// QuorumEndingReason is why no member holds while the quorum is about to end. Members send it to each other.
const QuorumEndingReason = "a member that the quorum needs is shutting down"

// ServiceStopped says that an operator keeps the service stopped. It may still run on the hosts in running.
func ServiceStopped(by string, at time.Time, running []string) Diagnostic {
	asked := "an operator asked for that on " + by + " at " + at.Format("2006-01-02 15:04")
	if len(running) > 0 {
		return Diagnostic{
			CodeServiceStopped, Warning, "",
			"THE SERVICE SHOULD BE STOPPED, but may still run on " + strings.Join(running, " and ") + ": " + asked,
			"once it has stopped there, `vipd service start` lets a host start it",
		}
	}
	return Diagnostic{CodeServiceStopped, Warning, "", "THE SERVICE IS STOPPED: " + asked, "`vipd service start` ends it"}
}

// ServiceRunsUnmanaged says that items run on a host where vipd does not stop them.
func ServiceRunsUnmanaged(host, items string) Diagnostic {
	return Diagnostic{
		CodeServiceRunsUnmanaged, Warning, host, "the unmanaged host " + host + " runs " + items, StopUnmanaged(host),
	}
}

// StopUnmanaged is the hint for a copy of the service on an unmanaged host.
func StopUnmanaged(host string) string {
	return "stop it on " + host + ", or run `vipd resume " + host + "` to have vipd stop it"
}

// ServiceUnmanaged says that vipd does not stop the service on the host that reports this.
func ServiceUnmanaged() Diagnostic {
	return Diagnostic{CodeServiceUnmanaged, Warning, "", "vipd leaves the service to an operator", "`vipd resume` on that host ends it"}
}
