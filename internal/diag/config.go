package diag

import (
	"fmt"
	"net/netip"
	"strings"
)

// The codes about the configuration.
var (
	CodeConfigInvalid = declare("config_invalid",
		"vipd could not restart with the configuration file as it is now")
	CodeConfigPending = declare("config_pending",
		"the configuration file has changes that were not reloaded")
	CodeCheckTargetsVIP = declare("check_targets_vip",
		"a check connects to the VIP from every host")
	CodeVIPDisputed = declare("vip_disputed",
		"hosts have a VIP in different groups")
	CodeGroupOnOneHost = declare("group_on_one_host",
		"only one host configures a group")
)

// The codes of differences between the hosts' configurations, for [HostsDiffer].
var (
	CodeVIPsDiffer = declare("vips_differ",
		"a member's VIPs differ from the leader's")
	CodeChecksDiffer = declare("checks_differ",
		"a host lacks another's check, or one of its checks is not the same")
	CodeSettingMissing = declare("setting_missing",
		"a host lacks another's fencing, `cloud` or relay, or lists other services")
	CodeConfigDiffers = declare("config_differs",
		"hosts differ in a key that [must agree](configuration.md#what-must-agree) and has no code of its own")
)

// DifferentKey is a key in which two hosts differ.
type DifferentKey struct {
	Key    string
	OnlyOn string // the host that sets the key, if the other does not
}

// HostsDiffer says in which keys the running configurations of two hosts differ. It does not say which is right.
func HostsDiffer(code Code, member, other string, keys []DifferentKey) Diagnostic {
	const most = 4
	var named []string
	var onlyOnOne []string // these come last, or a key after "only vm1 has" would seem to belong to it
	for _, k := range keys[:min(most, len(keys))] {
		if k.OnlyOn == "" {
			named = append(named, k.Key)
		} else {
			onlyOnOne = append(onlyOnOne, "only "+k.OnlyOn+" has "+k.Key)
		}
	}
	named = append(named, onlyOnOne...)
	if len(keys) > most {
		named = append(named, fmt.Sprintf("and %d more", len(keys)-most))
	}
	what := "settings"
	remedy := "make the files agree, or list an intended difference under may_differ, "
	switch code {
	case CodeVIPsDiffer:
		what = "VIPs"
		remedy = "list the same VIPs in all files, " // may_differ does not cover them
	case CodeChecksDiffer:
		what = "checks"
	default:
	}
	return Diagnostic{
		Code: code, Severity: Warning, Subject: member,
		Text: fmt.Sprintf("%s and %s have different %s: %s", min(member, other), max(member, other), what,
			strings.Join(named, ", ")),
		Hint: "see `vipd diff`; " + remedy + "and run `vipd reload --all`",
	}
}

// ConfigInvalid says that the file has become invalid since the daemon read it.
func ConfigInvalid(file string) Diagnostic {
	return Diagnostic{CodeConfigInvalid, Warning, file, file + " has mistakes, and vipd could not start again with it", "`vipd check` shows them"}
}

// ConfigPending names the keys in which the file differs from the running configuration.
func ConfigPending(file string, keys []string) Diagnostic {
	return Diagnostic{
		CodeConfigPending, Warning, file, file + " has changes that are not applied yet: " + strings.Join(keys, ", "),
		"`vipd reload` applies them, or says what to do",
	}
}

// CheckTargetsVIP says that a check which runs on every host connects to the VIP.
func CheckTargetsVIP(check string, vip netip.Addr) Diagnostic {
	return Diagnostic{
		CodeCheckTargetsVIP, Warning, check,
		fmt.Sprintf("check %s connects to the VIP %s, so it tests the holder from every host and fails on all of them at once",
			check, vip),
		"add `when: holder` to the check, or point it at this host's own address",
	}
}

// VIPDisputed says where members have a VIP, the first of those concerned, in different groups.
func VIPDisputed(vip, places, hint string) Diagnostic {
	return Diagnostic{CodeVIPDisputed, Warning, vip, places, hint}
}

// GroupOnOneHost says that only one member can hold a group.
func GroupOnOneHost(member string) Diagnostic {
	return Diagnostic{
		CodeGroupOnOneHost, Warning, member, "only " + member + " has this group in its file, and losing that host causes an outage",
		"add the group to other hosts' files, and run `vipd reload` there",
	}
}
