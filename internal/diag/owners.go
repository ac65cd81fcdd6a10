package diag

// VIPServedElsewhere keeps a group from having a holder.
var VIPServedElsewhere = declare("vip_served_elsewhere",
	"the group had no holder, and vipd does not take VIPs for which another machine answers")

// ServedElsewhere says that vipd leaves the VIPs to the machines that owners lists.
func ServedElsewhere(owners string) Diagnostic {
	return Diagnostic{
		VIPServedElsewhere, Critical, "", "another machine answers for the VIP, so vipd does not take it: " + owners,
		"remove the VIP there (keepalived, another cluster, a static address); if the reply comes from the network itself, set `vip.duplicate_check: false`",
	}
}

// RecoveryWhileServed refuses `vipd recover`, because owner answers for a VIP.
func RecoveryWhileServed(owner string) Diagnostic {
	return Diagnostic{
		VIPServedElsewhere, Critical, "", "another machine answers for the VIP, so the other members may still have a quorum: " + owner,
		"if they do, fix the network and start vipd here; " +
			"otherwise remove the VIP there, or set `vip.duplicate_check: false` if the reply comes from the network itself",
	}
}
