package config

import "go.uber.org/zap/zapcore"

// Log holds the log level and format.
type Log struct {
	Level zapcore.Level // from [zapcore.DebugLevel] to [zapcore.ErrorLevel]
	JSON  bool
}

func (r *reader) log(m mapping, c *Config) {
	r.section(m, c)
	c.Log.Level, _ = zapcore.ParseLevel(r.choice(m.get("level"), "info", "debug", "warn", "error")) // every choice parses
}
