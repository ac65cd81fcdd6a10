package diag

import "time"

// The codes for an operator's work on the service.
const (
	CodeServiceStopped   Code = "service_stopped"
	CodeServiceUnmanaged Code = "service_unmanaged"
)

var _ = declare(
	Entry{Code: CodeServiceStopped, Meaning: "`vipd service stop` keeps the service stopped on all hosts"},
	Entry{Code: CodeServiceUnmanaged, Meaning: "`vipd service unmanage` is in effect on a host"},
)

// HaltReason is why no member holds after `vipd service stop`. Members send it to each other.
const HaltReason = "an operator has stopped the service"

// ServiceStopped says that an operator keeps the service stopped.
func ServiceStopped(by string, at time.Time) Diagnostic {
	return Diagnostic{
		CodeServiceStopped, Warning, "", "THE SERVICE IS STOPPED on all hosts: an operator asked for that on " + by + " at " + at.Format("2006-01-02 15:04"),
		"`vipd service start` ends it",
	}
}

// ServiceUnmanaged says that vipd does not stop the service on the host that reports this.
func ServiceUnmanaged() Diagnostic {
	return Diagnostic{CodeServiceUnmanaged, Warning, "", "vipd leaves the service to an operator", "`vipd resume` on that host ends it"}
}
