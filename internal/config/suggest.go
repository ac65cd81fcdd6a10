package config

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/vipd/vipd/internal/hint"
)

// unknownKeyHint guesses which known key an unknown key stands for.
func unknownKeyHint(path, name string) string {
	if _, err := netip.ParseAddr(name + ":"); err == nil {
		return fmt.Sprintf("put an address that ends in a colon in quotes: %q", name+":")
	}
	if advice := keepalivedHint(name); advice != "" {
		return advice
	}
	if known, ok := hint.Nearest(name, namesIn(path)); ok {
		return fmt.Sprintf("did you mean %s?", known)
	}
	if homes := likelyHomes(path, name); len(homes) > 0 {
		for i, home := range homes {
			if home == "" {
				homes[i] = "the top level"
			}
		}
		return fmt.Sprintf("%s belongs in %s", name, strings.Join(homes, " or "))
	}
	return "the keys here are " + strings.Join(namesIn(path), ", ")
}

// likelyHomes lists the mappings to which a key that is unknown at path may have to move. Those in the same section
// exclude the others. So does a mapping of the same name: one tls is not meant for the other's keys.
func likelyHomes(path, name string) []string {
	here := strings.Split(strings.TrimPrefix(normalizePath(path), "groups.NAME."), ".")
	var near, far []string
	for _, home := range mappingsWith(name) {
		switch there := strings.Split(home, "."); {
		case there[0] == here[0]:
			near = append(near, home)
		case there[len(there)-1] != here[len(here)-1]:
			far = append(far, home)
		}
	}
	if len(near) > 0 {
		return near
	}
	return far
}

// keepalivedHint returns a hint for a keepalived keyword, or "" for any other
// word.
func keepalivedHint(name string) string {
	switch name {
	case "nopreempt":
		return "that is the default: remove it"
	case "virtual_router_id", "advert_int":
		return "there is none here; see detect"
	case "state":
		return "there is none here; the hosts agree on it"
	case "virtual_ipaddress":
		return "here they are called vip.addresses"
	case "track_script", "vrrp_script":
		return "here they are called checks"
	case "notify_master", "notify_backup", "notify_fault", "notify_stop":
		return "one script gets all states: hooks.notify"
	}
	return ""
}
