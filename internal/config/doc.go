// Package config parses and validates a YAML configuration file. Every value in
// the [Config] that [Load] returns is in range, of the right type, and
// consistent with the others. If the file has problems, [Load] returns all of
// them at once, each with its position and a hint.
//
// [Config.CheckHost] validates a Config against the running system: whether an
// interface exists, whether a script can be started, and who can modify it.
// That code is in host*.go. The other files read only the configuration file
// and the host name.
//
// The package changes nothing on the host. All functions are safe for
// concurrent use, except [Config.VetScripts], which modifies the Config.
package config
