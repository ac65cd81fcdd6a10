package control

import (
	"context"

	"github.com/vipd/vipd/internal/diag"
)

// Maintainer is a [Daemon] that lets an operator work on the service.
type Maintainer interface {
	// StopService keeps the service stopped on all hosts, and the VIPs unbound. It returns once it has stopped.
	StopService(context.Context) error
	// StartService ends that.
	StartService(context.Context) error
	// UnmanageService pauses this host and, once the service has stopped here, leaves it alone until Resume.
	UnmanageService(context.Context) error
}

// StopService implements [Maintainer].
func (c *Client) StopService(ctx context.Context) error { return c.sendCommand(ctx, "service/stop") }

// StartService implements [Maintainer].
func (c *Client) StartService(ctx context.Context) error { return c.sendCommand(ctx, "service/start") }

// UnmanageService implements [Maintainer].
func (c *Client) UnmanageService(ctx context.Context) error {
	return c.sendCommand(ctx, "service/unmanage")
}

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
