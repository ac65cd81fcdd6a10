package config

import (
	"time"

	"github.com/vipd/vipd/health"
)

// maxRiseFall is the maximum rise and fall, and [maxWeight] the maximum weight,
// as in keepalived.conf(5).
const (
	maxRiseFall = 100
	maxWeight   = 253
)

// defaultStartPeriod is the default of start_period. Many services do not listen yet when `systemctl start`
// returns, and without a start period the first check would fail on one host after the other.
const defaultStartPeriod = 10 * time.Second

func (r *reader) checks(v value, c *Config) {
	// A process takes milliseconds to start. With shorter times a check would always fail.
	intervals := durationRange{50 * time.Millisecond, time.Hour}
	timeouts := durationRange{10 * time.Millisecond, time.Hour}
	seen := make(map[string]string)
	for _, item := range r.list(v) {
		m := r.mapping(item)
		interval := r.duration(m.get("interval"), time.Second, intervals)
		name := r.required(m, "name")
		probe, hostValue := r.probeOfCheck(m)
		check := health.Check{
			Name:     r.name(name),
			Probe:    probe,
			Interval: interval,
			Timeout:  r.duration(m.get("timeout"), interval, timeouts),
			Fall:     r.count(m.get("fall"), maxRiseFall),
			Rise:     r.count(m.get("rise"), maxRiseFall),
			Weight:   r.number(m.get("weight"), 0, intRange{-maxWeight, maxWeight}),
		}
		r.when(m, &check)
		r.exclusive(m.get("exclusive"), &check)
		if first, duplicate := seen[check.Name]; duplicate && check.Name != "" {
			r.refuse(name, "give each check a name of its own", "%s is the name of %s already", quote(check.Name), first)
		} else {
			seen[check.Name] = item.path
		}
		c.Checks = append(c.Checks, check)
		r.places.checks = append(r.places.checks, hostValue)
		r.places.users = append(r.places.users, m.get("user"))
	}
}

// exclusive reads whether a check is meant to pass on one host only.
func (r *reader) exclusive(v value, check *health.Check) {
	check.Exclusive = r.boolean(v, false)
	if check.Exclusive && check.Holder {
		r.refuse(v, "remove when", "cannot be combined with when: holder, because the check decides which host holds")
	}
}

// when reads a check's "when" key and the keys that depend on it.
func (r *reader) when(m mapping, check *health.Check) {
	when := m.get("when")
	period := m.get("start_period")
	problems := len(r.problems)
	check.Holder = r.choice(when, "always", "holder") == "holder"
	switch {
	case check.Holder:
		check.StartPeriod = r.duration(period, defaultStartPeriod, durationRange{0, time.Hour})
	case len(r.problems) == problems:
		r.requires(period, "when: holder")
	}
	if check.Holder && check.Weight != 0 {
		r.refuse(m.get("weight"), "remove weight, so that a failure causes a switchover; or write when: always",
			"cannot be combined with when: holder, because standby hosts do not run the check and their priorities would not be comparable")
	}
}
