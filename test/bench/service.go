package main

import (
	"context"
	"time"

	"github.com/vipd/vipd/test/lab"
)

const serviceDied = "service dies"

// checked has a system check Apache once a second, and move the VIP at the first failure.
func checked(s system) system {
	s.service, s.phase = monitored, time.Second
	return s
}

// startMonitoredApache starts an Apache that nothing restarts, and returns a script that checks it.
func (a *arena) startMonitoredApache(ctx context.Context, h *lab.Host) (check string, err error) {
	if _, err := h.InstallApache(); err != nil {
		return "", err
	}
	if a.apaches[h], err = h.StartService(lab.Service{Name: "httpd", Start: []string{"apache2", "-f", h.Dir + "/httpd.conf", "-DFOREGROUND"}}); err != nil {
		return "", err
	}
	if check, err = h.WriteFile("check.sh", "#!/bin/sh\nexec curl -sf -m 1 -o /dev/null http://127.0.0.1/\n", 0o755); err != nil {
		return "", err
	}
	return check, awaitApache(ctx, h)
}

func awaitApache(ctx context.Context, h *lab.Host) error {
	return poll(ctx, "Apache answers", func() bool {
		_, err := h.Run(ctx, h.Dir+"/check.sh")
		return err == nil
	})
}

func deadService() fault { return fault{serviceDied, killApache, untilTakenOver, restartApache} }

func killApache(_ context.Context, a *arena, h *lab.Host) error {
	a.apaches[h].Kill()
	return nil
}

func restartApache(ctx context.Context, a *arena, h *lab.Host) error {
	if err := a.apaches[h].Restart(); err != nil {
		return err
	}
	if err := awaitApache(ctx, h); err != nil || !a.system.pacemaker {
		return err
	}
	return crmResource("--cleanup")(ctx, a, h)
}

// untilTakenOver is [probe] for a fault after which the holder still answers probes, but serves
// nobody. The outage lasts until another host answers.
func untilTakenOver(ctx context.Context, a *arena, holder *lab.Host, cause action) (observation, error) {
	p := a.Prober
	var began time.Duration
	seen, err := probe(ctx, a, holder, func(ctx context.Context, a *arena, h *lab.Host) error {
		began = p.Now()
		return cause(ctx, a, h)
	})
	if err != nil {
		return nil, err
	}
	ended := p.Now()
	for _, h := range a.Others(holder) {
		if first := p.Timeline(began).First(h.Name); first >= 0 {
			ended = min(ended, first)
		}
	}
	seen[outage] = ms(ended - began)
	return seen, nil
}
