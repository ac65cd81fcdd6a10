package config

import "github.com/vipd/vipd/internal/hint"

// DefaultFile is the configuration file of commands without --config.
const DefaultFile = "/etc/vipd/vipd.yaml"

// Unit returns the systemd unit of the instance with that name.
func Unit(instance string) string {
	if instance == "vipd" {
		return "vipd"
	}
	return "vipd@" + instance
}

// defaultSocket returns the default control socket of an instance.
func defaultSocket(instance string) string { return "/run/vipd/" + instance + ".sock" }

// Command appends --config to a vipd command line, unless file is the default.
func Command(command, file string) string {
	if file == DefaultFile {
		return command
	}
	return command + " --config " + hint.Quote(file)
}
