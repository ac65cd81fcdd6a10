package keepalived

import (
	"fmt"
	"net"
	"strings"
)

// imported are the keywords that the package converts, for the advice about unknown ones.
const imported = `global_defs vrrp_instance vrrp_sync_group state interface priority advert_int down_timer_adverts
nopreempt preempt preempt_delay unicast_src_ip mcast_src_ip unicast_peer dont_track_primary
virtual_ipaddress virtual_ipaddress_excluded no_virtual_ipaddress virtual_routes virtual_rules virtual_server
track_script track_interface track_process sync_group_tracking_weight
notify notify_master notify_backup notify_fault notify_stop
script interval timeout weight fall rise user group process`

// reason says why statements with some keywords are dropped.
type reason struct {
	why      string
	keywords string
	review   bool // dropping them can change who holds, or what clients see
}

// reasons returns the reason for each keyword that is known and not converted.
func reasons() map[string]reason {
	all := make(map[string]reason)
	for _, row := range reasonTable() {
		for keyword := range strings.FieldsSeq(row.keywords) {
			all[keyword] = row
		}
	}
	return all
}

func reasonTable() []reason {
	return []reason{
		{why: "no instance tracks it", keywords: `vrrp_script vrrp_track_process`},
		{why: "no script needs it", keywords: `script_user`},
		{why: "no VIP uses it", keywords: `garp_master_refresh vrrp_garp_master_refresh`},
		{why: "the hosts talk over TLS, with certificates that vipd creates", keywords: `authentication auth_type auth_pass auth_hmac`},
		{why: "vipd does not speak VRRP: each cluster has its own identity", keywords: `virtual_router_id version vrrp_version`},
		{
			why: "the hosts talk over TCP port 7600, not by multicast: open this port between them",
			keywords: `mcast_dst_ip vrrp_mcast_group4 vrrp_mcast_group6 unicast_ttl unicast_fault_no_peer check_unicast_src
			vrrp_check_unicast_src skip_check_adv_addr vrrp_skip_check_adv_addr`,
		},
		{
			why:      "vipd has no strict mode and adds no firewall rules: the holder accepts all packets for the VIP",
			keywords: `strict_mode vrrp_strict vrrp_iptables vrrp_ipsets nftables accept`,
		},
		{why: "the holder accepts packets for the VIP: block them in the firewall if it must only forward", keywords: `no_accept`, review: true},
		{
			why: "vipd announces the VIPs after a move and at vip.announce_interval, with its own timing",
			keywords: `garp_master_delay garp_master_repeat garp_master_refresh_repeat garp_lower_prio_delay garp_lower_prio_repeat
			garp_interval gna_interval garp_group vrrp_garp_master_delay vrrp_garp_master_repeat vrrp_garp_master_refresh_repeat
			vrrp_garp_lower_prio_delay vrrp_garp_lower_prio_repeat vrrp_garp_interval vrrp_gna_interval lower_prio_no_advert
			higher_prio_send_advert vrrp_lower_prio_no_advert vrrp_higher_prio_send_advert`,
		},
		{
			why: "vipd sends no mail: send it from hooks.event, or use the Prometheus alerts (docs/metrics.md)",
			keywords: `notification_email notification_email_from smtp_server smtp_connect_timeout smtp_helo_name
			smtp_alert smtp_alert_vrrp smtp_alert_checker no_email_faults`,
		},
		{why: "vipd does not balance load: keep it with the virtual_server blocks", keywords: `virtual_server_group lvs_flush lvs_flush_on_stop lvs_timeouts lvs_id`},
		{why: "vipd does not synchronize IPVS connections: run ipvsadm --start-daemon on all hosts", keywords: `lvs_sync_daemon lvs_sync_daemon_interface`, review: true},
		{why: "these do not move with a VIP: put them into the host's network configuration", keywords: `static_ipaddress static_routes static_rules`, review: true},
		{
			why:      "vipd has no virtual MAC: the VIP is on the instance's interface, and neighbours learn the holder's MAC from gratuitous ARP. Remove static ARP entries, and firewall rules for the virtual interface",
			keywords: `use_vmac use_vmac_addr use_ipvlan`, review: true,
		},
		{why: "vipd creates no virtual interfaces", keywords: `vmac_xmit_base vmac_prefix vmac_addr_prefix`},
		{why: "vipd reads no priority from a file, so this check is lost: test the file with checks[].file or a script", keywords: `track_file vrrp_track_file`, review: true},
		{why: "vipd has no BFD, so this check is lost: test the neighbour with a script", keywords: `track_bfd bfd_instance`, review: true},
		{
			why: "vipd runs hooks for MASTER, BACKUP, FAULT and STOP, and hooks.event for other events; it has no FIFO",
			keywords: `notify_fifo vrrp_notify_fifo notify_fifo_script vrrp_notify_fifo_script notify_deleted
			notify_master_rx_lower_pri notify_priority_changes vrrp_notify_priority_changes`, review: true,
		},
		{why: "vipd runs no script when it starts or ends: use ExecStartPre= and ExecStopPost= in its unit", keywords: `startup_script shutdown_script`, review: true},
		{why: "vipd runs in the namespace and VRF of its unit: set them there", keywords: `net_namespace vrf`, review: true},
		{why: "a member's name is its host name (node.name)", keywords: `router_id`},
		{why: "vipd always refuses scripts that other users could change", keywords: `enable_script_security script_security`},
		{why: "vipd waits for the first result, which counts at once", keywords: `init_fail`},
		{why: "vipd compares the name of a process only", keywords: `full_command param_match`, review: true},
		{why: "vipd looks for the process each second: set checks[].fall and rise for a delay", keywords: `delay fork_delay terminate_delay`},
		{
			why: "vipd has no such setting",
			keywords: `debug native_ipv6 promote_secondaries dynamic_interfaces enable_dbus track_src_ip max_auto_priority
			enable_snmp_vrrp enable_snmp_checker enable_snmp_rfc enable_traps snmp_socket instance use_pid_dir
			process_names vrrp_priority checker_priority vrrp_no_swap checker_no_swap vrrp_rt_priority checker_rt_priority
			vrrp_startup_delay linkbeat_use_polling lvs_notify_fifo lvs_notify_fifo_script`,
		},
	}
}

// dropVirtualServer explains how to keep a virtual_server. Its health checks often cause the failover, through
// a script that stops keepalived; that no longer moves the VIP.
func dropVirtualServer(s *statement) {
	why := "vipd does not balance load: keep the block in keepalived, without the vrrp blocks, on all hosts"
	scripts, example := s.all("quorum_down"), "a check"
	for _, server := range s.all("real_server") {
		down := server.all("notify_down")
		if scripts = append(scripts, down...); len(down) > 0 && len(server.Words) > 2 && len(server.all("TCP_CHECK")) > 0 {
			example = fmt.Sprintf("the check {name: service, tcp: %q}", net.JoinHostPort(server.Words[1], server.Words[2]))
		}
	}
	if len(scripts) > 0 {
		why += fmt.Sprintf(". Its %s in %s can no longer cause a failover: if that is its purpose, add %s and all_unhealthy: release",
			scripts[0].keyword(), scripts[0].where(), example)
	}
	s.dropped("%s", why).review()
}
