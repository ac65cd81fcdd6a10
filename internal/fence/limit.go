package fence

import (
	"cmp"
	"path/filepath"
	"slices"
	"strconv"
	"time"
)

// This file estimates for how long a fence can take effect. An agent that is killed at a timeout may already have sent
// its request, so the time that matters is the one that the agent allows the device. It follows from the standard
// timeout parameters, and their defaults in the agent's metadata.

// Limit returns how long the agent allows itself for an [Off] with those parameters, of which later ones prevail.
// It is 0 for an agent without the usual timeouts.
func (m Metadata) Limit(params []Param) time.Duration {
	seconds := func(name string) time.Duration {
		n, _ := strconv.ParseUint(m.valueOf(name, params), 10, 16) // the agent refuses anything else
		return time.Duration(n) * time.Second
	}
	// power_timeout counts polls, each of a pause and a call of the device.
	polls := seconds("power_timeout") / time.Second
	poll := max(seconds(pollPause), time.Second) + time.Second/2
	return seconds("delay") + seconds("login_timeout") + seconds("power_wait") + polls*poll //nolint:durationcheck // polls is a number
}

// pollPause is the parameter for the seconds between two polls of the device.
const pollPause = "stonith_status_sleep"

// Paced returns the parameters that the agent at a path gets for params. fence_azure_arm polls each second, and Azure
// lets a VM be read 12 times a minute after the first 36, so a slow power-off would be noticed up to a minute late.
// Unless params set the pause, the agent polls less often, and for as many seconds as before.
func Paced(agent string, params []Param) []Param {
	const pause = 5
	isPause := func(p Param) bool { return p.Canonical() == pollPause }
	if filepath.Base(agent) != "fence_azure_arm" || slices.ContainsFunc(params, isPause) {
		return params
	}
	seconds, err := strconv.Atoi(cmp.Or(Metadata{}.valueOf("power_timeout", params), "150")) // the agent's default
	if err != nil {
		return params // the agent refuses it
	}
	polls := (seconds + pause - 1) / pause
	return slices.Concat(params, []Param{{Name: pollPause, Value: strconv.Itoa(pause)}, {Name: "power_timeout", Value: strconv.Itoa(polls)}})
}

// valueOf returns the last value that params give a parameter, or else the agent's default.
func (m Metadata) valueOf(name string, params []Param) (value string) {
	for _, p := range m.Parameters {
		if spelling(p.Name) == name {
			value = p.Content.Default
		}
	}
	for _, p := range params {
		if m.present(p.Name) == name {
			value = bare(p.Value)
		}
	}
	return value
}

// Horizon returns for how long after its request a fence can take effect. Ending the agent does not shorten that.
func (d *Device) Horizon() time.Duration {
	if d.AgentLimit == nil {
		return d.Timeout
	}
	return max(d.Timeout, d.AgentLimit())
}

// CallTimeout returns how long the agent may run.
func (d *Device) CallTimeout() time.Duration {
	if d.IsDefaultTimeout {
		return d.Horizon()
	}
	return d.Timeout
}
