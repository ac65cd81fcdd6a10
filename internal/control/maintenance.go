package control

import "github.com/vipd/vipd/internal/diag"

// Stopped reports whether an operator keeps the group's service stopped.
func (s Status) Stopped() bool { return s.Cluster.ServiceStopped != nil }

// stoppedFinding says who has stopped the service, and where it has not stopped.
func (s Status) stoppedFinding() Diagnostic {
	var running []string
	for _, m := range s.Cluster.Members {
		holds := s.Holder != nil && s.Holder.Name == m.Name
		if holds || m.StopFailure != "" || s.reports(m.Name, diag.CodeServiceRunsUnmanaged, diag.CodeResourceNotStopped) {
			running = append(running, m.Name)
		}
	}
	return diag.ServiceStopped(s.Cluster.ServiceStopped.By, s.inZone(s.Cluster.ServiceStopped.Time), running)
}
