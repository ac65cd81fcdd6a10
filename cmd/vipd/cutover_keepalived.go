package main

import (
	"net/netip"
	"strings"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/keepalived/cutover"
	"github.com/vipd/vipd/vip/route"
)

// keepalivedHost implements [setup.KeepalivedHost].
type keepalivedHost struct {
	vips []netip.Addr
	warn func(diag.Diagnostic)
}

func (h keepalivedHost) Find(file string) (cutover.Keepalived, error) {
	return cutover.Find(h.vips, file)
}

func (h keepalivedHost) Kill(k cutover.Keepalived, confirm func() error) error {
	if err := k.Kill(confirm); err != nil {
		return err
	}
	if err := k.RemovePIDFiles("/run"); err != nil {
		h.warn(diag.Diagnostic{Text: "a PID file of keepalived is left: " + err.Error(), Hint: "delete it before a rollback"})
	}
	return nil
}

func (keepalivedHost) Thaw(k cutover.Keepalived) error { return k.Thaw() }

func (keepalivedHost) SpeaksVRRP() bool { return cutover.SpeaksVRRP() }

func (h keepalivedHost) CleanUp(conf cutover.Conf) (changes []string) {
	removed, err := route.RemoveKeepalivedTable(conf.Table())
	if removed {
		changes = append(changes, "removed keepalived's nftables table")
	}
	if err != nil {
		h.warn(diag.Diagnostic{
			Text: "keepalived's firewall rules are left: " + err.Error(),
			Hint: "run `nft delete table " + conf.Table() + "`",
		})
	}
	if cutover.SpeaksVRRP() { // a virtual interface without an address may be that program's
		return changes
	}
	names, err := route.RemoveVMACs()
	switch {
	case err != nil:
		h.warn(diag.Diagnostic{Text: "keepalived's interface is left: " + err.Error(), Hint: "`ip link delete` removes it"})
	case len(names) > 0:
		changes = append(changes, "removed keepalived's interface "+strings.Join(names, ", "))
		h.warn(diag.Diagnostic{
			Text: "use_vmac has set arp_ignore and arp_filter to 1 on the parent interface, " +
				"and only keepalived knew the earlier values",
			Hint: "vipd works with both; a reboot resets them, and so does sysctl",
		})
	}
	return changes
}
