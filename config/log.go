package config

import "go.uber.org/zap/zapcore"

// Log says which lines the log of the daemon has, and their form.
type Log struct {
	Level zapcore.Level // from [zapcore.DebugLevel] to [zapcore.ErrorLevel]
	JSON  bool
}

func (r *reader) log(m mapping, c *Config) {
	r.section(m, c)
	c.Log.Level, _ = zapcore.ParseLevel(r.choice(m.get("level"), "info", "debug", "warn", "error")) // each of them is a level
}
