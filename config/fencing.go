package config

// Fences reports whether a new holder of the group fences a previous holder that did not release cleanly.
func (c *Config) Fences() bool { return len(c.Hooks.Fence) > 0 }
