package config

import "time"

// WithDetect returns a copy of c and its groups with another detect.
func (c *Config) WithDetect(detect time.Duration) *Config {
	next := *c
	next.Detect = detect
	next.Groups = nil
	if c.VIP.Relay != nil {
		next.VIP.Relay = new(*c.VIP.Relay)
		next.VIP.Relay.Valid = detect
	}
	for _, g := range c.Groups {
		next.Groups = append(next.Groups, g.WithDetect(detect))
	}
	return &next
}
