// Package wording rewords fixed texts for display.
//
// Some texts cannot change at their source. Status warnings, with the reasons and
// errors inside them, form the line of `vipd status --check`, which monitoring
// systems match. Reasons are also stored in the history and sent by members of
// earlier versions. Screens for people pass such texts through [Standard]; JSON,
// logs and the plugin line do not.
//
// A new text should be written in standard terms, and needs no entry here.
package wording

import "strings"

// Standard returns text with its fixed phrases in the terms of the manual.
func Standard(text string) string { return replacer.Replace(text) }

var replacer = strings.NewReplacer(phrases...) //nolint:gochecknoglobals // built once, never changed

// phrases holds pairs of a fixed phrase and its display form. Of two phrases that
// start alike, the longer must come first. Each has several words or its
// punctuation, so that it does not match a name or a path.
var phrases = []string{ //nolint:gochecknoglobals // a constant table
	// VIPs
	"hold the addresses", "hold the VIPs",
	"holds the addresses", "holds the VIPs",
	"never holds the address", "never holds the VIP",
	"keeps the addresses", "keeps the VIPs",
	"loses the addresses", "causes an outage",
	"bind the addresses", "bind the VIPs",
	"for the addresses", "for the VIPs",
	"FOR THE ADDRESSES", "FOR THE VIPS",
	"CHANGES THE ADDRESSES, ", "CHANGES THE VIPS, ",
	"the addresses are ", "the VIPs are ",
	"the addresses can't ", "the VIPs can't ",
	"the addresses do not move unless their holder is lost, stopped, or not able to hold at all", "the VIPs move only if their holder fails, is stopped, or cannot hold at all",
	"the addresses stay ", "the VIPs stay ",
	"take the addresses over", "take over the VIPs",
	" has other addresses: ", " has different VIPs: ",
	"the same floating addresses", "the same VIPs",
	"the gate keeps them silent", "the gate blocks their traffic",
	"take the address off there, and out of what puts it there", "remove the VIP there, and from whatever configures it",
	"pass packets on to", "relay packets to",

	// Interfaces
	"has no such link", "has no such interface",
	"`ip link` lists the links; the interface is set", "`ip link` lists the interfaces; the name is set",
	"the link is down", "the interface is down",
	"IPv6 is off on this link", "IPv6 is disabled on this interface",
	"no link has the address", "no interface has the address",
	"another link has its name", "another interface has its name",

	// Health and reachability
	"unwell: ", "unhealthy: ",
	"although unwell ", "although unhealthy ",
	"hosts are unwell", "hosts are unhealthy",
	"host is well", "host is healthy",
	"not able: ", "ineligible: ",
	"ready and better (", "ready and preferred (",
	"silent for longer than ", "unreachable for more than ",
	" was silent for ", " was unreachable for ",
	" has been silent since ", " has been unreachable since ",
	" is silent: is that host up, vipd running there, and the network between them whole?", " is unreachable: check that host, vipd on it, and the network",
	"members that this host does not hear", "members that this host cannot reach",
	"this host does not hear ", "this host cannot reach ",
	"does not stand for election", "cannot become the leader",
	"the hand-over waits", "the switchover waits",
	" when the work on it is done", " after the maintenance",
	", and nobody knows why", " for an unknown reason",
	"nobody knows why", "reason unknown",
	"this host and its clock stood still", "this host was suspended, and so was its clock",

	// Membership
	"type `vipd ", "run `vipd ",
	"type what `vipd token create` on a member prints, or `vipd leave`, which makes it forget", "run the join command that `vipd token create` prints on a member, or reset this host with `vipd leave`",
	"type what `vipd token create` on a member prints", "run the join command that `vipd token create` prints on a member",
	"on a member prints what to type ", "on a member prints the command to run ",
	"`vipd init` founds it", "`vipd init` bootstraps one",
	" to found the cluster", " to bootstrap the cluster",
	"to found another cluster", "to bootstrap another cluster",
	"this host forms a cluster with the others of cluster.expect", "this host is bootstrapping a cluster with the hosts in cluster.expect",
	"joins one only on order", "joins one only with `vipd join`",
	"takes it for a member", "knows it as a member",
	"takes this host for a member", "knows this host as a member",
	"`vipd leave` makes it forget that", "`vipd leave` resets it",
	"on the removed host makes it forget that", "on the removed host resets it",
	"if it is a strange host", "if it is an unrelated host",
	"if a majority is lost for ever, this host's data too", "if a majority and this host's data are permanently lost",
	"if a majority is lost for ever", "after permanent quorum loss",
	"`vipd remove` who does not come back", "`vipd remove` those that will not return",
	"the certificate of this host has ended, as its clock says,", "the certificate of this host has expired according to its clock,",
	"the certificate of this host ends on ", "the certificate of this host expires on ",
	"look who has that address", "check which host has that address",
	"the host that answers is not of this cluster", "the remote host is not in this cluster",
	"the host that answers is of another cluster than the token", "the token is not for the cluster of the remote host",
	"the host that answers ", "the remote host ",
	"secret to form a cluster with", "bootstrap secret",

	// The witness
	"deleted or set back", "deleted or rolled back",
	"was set back to", "was rolled back to",
	" is mended", " is fixed",
	"this store can't keep two hosts apart", "this store cannot prevent split brain",
	"while an upload stands still", "while an upload is stalled",
	"elsewhere than on ", "outside ",
}
