package keepalived

import "strings"

// imported are the keywords that the package converts, for the advice about unknown ones.
const imported = `global_defs vrrp_instance vrrp_sync_group state interface priority advert_int down_timer_adverts
nopreempt preempt preempt_delay unicast_src_ip mcast_src_ip unicast_peer dont_track_primary
virtual_ipaddress virtual_ipaddress_excluded no_virtual_ipaddress virtual_routes virtual_rules virtual_server
track_script track_interface track_process sync_group_tracking_weight global_tracking
notify notify_master notify_backup notify_fault notify_stop
script interval timeout weight fall rise user group process quorum quorum_max delay fork_delay terminate_delay file init_file interfaces`

// reason says why statements with some keywords are dropped.
type reason struct {
	why      string
	keywords string
	review   bool // dropping them can change who holds, or what clients or operators see
	lvs      bool // a keepalived that remains for LVS keeps them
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

func reasonTable() []reason { return append(harmless(), consequential()...) }

// harmless lists the keywords without which vipd behaves as keepalived does with them.
func harmless() []reason {
	return []reason{
		{why: "no instance tracks it", keywords: `vrrp_script vrrp_track_process track_file vrrp_track_file`},
		{why: "no script needs it", keywords: `script_user umask`},
		{
			why: "no VIP uses it",
			keywords: `garp_master_refresh vrrp_garp_master_refresh garp_interval gna_interval garp_group vrrp_garp_interval vrrp_gna_interval
			default_interface vrrp_down_timer_adverts`,
		},
		{
			why:      "the hosts talk over TLS, with certificates that vipd creates",
			keywords: `authentication auth_type auth_pass auth_hmac`,
		},
		{
			why: "vipd does not speak VRRP: each cluster has its own identity",
			keywords: `virtual_router_id version vrrp_version native_ipv6 old_unicast_checksum v3_checksum_as_v2 log_unknown_vrids
			lower_prio_no_advert higher_prio_send_advert vrrp_lower_prio_no_advert vrrp_higher_prio_send_advert
			owner_ignore_adverts vrrp_owner_ignore_adverts timer_expired_backup thread_timer_expired`,
		},
		{
			why: "the hosts talk over TCP port 7600, not by multicast: open this port between them",
			keywords: `mcast_dst_ip vrrp_mcast_group4 vrrp_mcast_group6 unicast_ttl check_unicast_src
			vrrp_check_unicast_src skip_check_adv_addr vrrp_skip_check_adv_addr`,
		},
		{why: "a host that reaches no other member never holds", keywords: `unicast_fault_no_peer track_src_ip`},
		{
			why: "vipd has no strict mode and adds no firewall rules: the holder accepts all packets for the VIP",
			keywords: `strict_mode vrrp_strict vrrp_iptables vrrp_ipsets namespace_with_ipsets nftables nftables_priority nftables_ifindex
			nftables_counters accept`,
		},
		{
			why: "vipd announces the VIPs after a move and at vip.announce_interval, with its own timing",
			keywords: `garp_master_delay garp_master_repeat garp_master_refresh_repeat garp_lower_prio_delay garp_lower_prio_repeat
			vrrp_garp_master_delay vrrp_garp_master_repeat vrrp_garp_master_refresh_repeat vrrp_garp_lower_prio_delay
			vrrp_garp_lower_prio_repeat vrrp_min_garp garp_extra_if vrrp_garp_extra_if vmac_garp_intvl vrrp_vmac_garp_intvl`,
		},
		{
			why: "keepalived mails no state changes here: that takes smtp_alert, smtp_server and notification_email", lvs: true,
			keywords: `notification_email notification_email_from smtp_server smtp_alert smtp_alert_vrrp no_email_faults`,
		},
		{why: "the host's sendmail has its own settings", keywords: `smtp_connect_timeout smtp_helo_name`, lvs: true},
		{
			why: "no virtual_server uses it", lvs: true,
			keywords: `virtual_server_group SSL lvs_id lvs_notify_fifo lvs_notify_fifo_script smtp_alert_checker no_checker_emails rs_init_notifies
			checker_log_all_failures nftables_ipvs nftables_ipvs_priority nftables_ipvs_start_fwmark net_namespace_ipvs enable_snmp_checker
			snmp_vs_stats_update_interval snmp_rs_stats_update_interval checker_priority checker_no_swap checker_rt_priority
			checker_cpu_affinity checker_rlimit_rttime checker_rlimit_rtime checker_process_name lvs_process_name
			lvs_netlink_cmd_rcv_bufs lvs_netlink_cmd_rcv_bufs_force lvs_netlink_monitor_rcv_bufs lvs_netlink_monitor_rcv_bufs_force`,
		},
		{why: "vipd creates no virtual interfaces", keywords: `vmac_xmit_base vmac_prefix vmac_addr_prefix disable_local_igmp`},
		{
			why:      "it only concerns a FIFO; `vipd status` shows the present priorities",
			keywords: `notify_priority_changes vrrp_notify_priority_changes fifo_write_vrrp_states_on_reload`,
		},
		{why: "a member's name is its host name (node.name)", keywords: `router_id`},
		{why: "vipd always refuses scripts that other users could change", keywords: `enable_script_security script_security`},
		{why: "vipd waits for the first result, which counts at once", keywords: `init_fail`},
		{why: "vipd binds each VIP as a primary address, and waits for a missing interface", keywords: `promote_secondaries dynamic_interfaces`},
		{why: "vipd always runs a script by the path in its file, with all groups of its user", keywords: `use_symlink_paths set_supplementary_groups`},
		{why: "log.level sets how much vipd logs", keywords: `debug`},
		{
			why: "vipd.service has a high CPU weight: for more, set Nice=, CPUAffinity= or MemorySwapMax= with `systemctl edit vipd`",
			keywords: `max_auto_priority min_auto_priority_delay vrrp_priority vrrp_no_swap vrrp_rt_priority vrrp_cpu_affinity
			vrrp_rlimit_rttime vrrp_rlimit_rtime`,
		},
		{
			why:      "vipd writes no dumps: `vipd status -o json` has its state, and admin.listen its metrics",
			keywords: `json_version state_dump_file stats_dump_file json_dump_file state_file_location stats_file_location json_file_location`,
		},
		{why: "`vipd reload` always checks the file first, as `vipd check` does", keywords: `reload_check_config`},
		{why: "to run several daemons on a host, use vipd@NAME.service", keywords: `instance`},
		{
			why: "it only concerns keepalived's own processes and files",
			keywords: `use_pid_dir child_wait_time process_names process_name vrrp_process_name bfd_process_name
			bfd_priority bfd_no_swap bfd_rt_priority bfd_cpu_affinity bfd_rlimit_rttime bfd_rlimit_rtime
			vrrp_netlink_cmd_rcv_bufs vrrp_netlink_cmd_rcv_bufs_force vrrp_netlink_monitor_rcv_bufs vrrp_netlink_monitor_rcv_bufs_force
			process_monitor_rcv_bufs process_monitor_rcv_bufs_force vrrp_rx_bufs_policy vrrp_rx_bufs_multiplier kernel_rx_buf_size
			snmp_socket dbus_service_name dbus_no_interface_name startup_script_timeout shutdown_script_timeout random_seed
			reload_file include_check config_save_dir tmp_config_directory data_use_instance
			iproute_usr_dir iproute_etc_dir`,
		},
	}
}

// consequential lists the keywords whose effect is lost.
func consequential() []reason {
	all := []reason{
		{why: "the holder accepts packets for the VIP: block them in the firewall if it must only forward", keywords: `no_accept`},
		{
			why:      "vipd does not configure IPVS: if the host uses it, run ipvsadm at boot, with --start-daemon, --set or --clear",
			keywords: `lvs_sync_daemon lvs_sync_daemon_interface lvs_timeouts lvs_flush lvs_flush_on_stop lvs_flush_onstop`, lvs: true,
		},
		{
			why:      "these do not move with a VIP: put them into the host's network configuration; vip.routes and vip.rules are for those that should move",
			keywords: `static_ipaddress static_routes static_rules`,
		},
		{why: "vipd does not track static addresses, routes and rules: test them with a script in checks", keywords: `track_group`},
		{
			why: "vipd has no virtual MAC: the VIP is on the instance's interface, and neighbours learn the holder's " +
				"MAC from gratuitous ARP. Remove static ARP entries, and firewall rules for the virtual interface",
			keywords: `use_vmac use_vmac_addr use_ipvlan`,
		},
		{why: "vipd has no BFD, so this check is lost: test the neighbour with checks[].script or checks[].tcp", keywords: `track_bfd bfd_instance`},
		{
			why:      "vipd has no FIFO: hooks.notify gets each state as an argument, and hooks.event the other events",
			keywords: `notify_fifo vrrp_notify_fifo notify_fifo_script vrrp_notify_fifo_script`,
		},
		{why: "vipd has no state DELETED: put the command into hooks.stop, which runs when vipd stops", keywords: `notify_deleted`},
		{
			why: "vipd runs no hook when two holders meet. If the script points a provider's address or route at this host, " +
				"use cloud.script, which claims it again whenever it points elsewhere; see /usr/share/doc/vipd/docs/clouds.md",
			keywords: `notify_master_rx_lower_pri`,
		},
		{
			why:      "vipd runs no script when it starts or ends: add ExecStartPre=+COMMAND or ExecStopPost=+COMMAND with `systemctl edit vipd`",
			keywords: `startup_script shutdown_script`, lvs: true,
		},
		{why: "vipd runs in the network namespace of its units: set NetworkNamespacePath= in vipd, vipd-close and vipd-scripts", keywords: `net_namespace`},
		{why: "the members talk outside any VRF: node.address must be reachable there", keywords: `vrf`},
		{why: "vipd compares the name of a process only: use checks[].script with pgrep -f if the arguments matter", keywords: `full_command param_match`},
		{
			why:      "vipd may hold as soon as it has a quorum: to wait longer, raise preempt_delay, or add a check for what must be ready",
			keywords: `vrrp_startup_delay vrrp_delay_after_boot`,
		},
		{
			why:      "vipd reacts to the carrier at once: for a delay, set vip.track_carrier: false, and add a check with link, fall and rise",
			keywords: `interface_up_down_delays`,
		},
		{why: "vipd does not poll interfaces: if `ip link` does not show their carrier, use checks[].script", keywords: `linkbeat_use_polling linkbeat_interfaces`},
		{
			why:      "vipd has neither SNMP nor D-Bus, so monitoring that uses them ends: use admin.listen and the alerts in /usr/share/doc/vipd/docs/metrics.md",
			keywords: `enable_snmp_vrrp enable_snmp_keepalived enable_snmp_rfc enable_snmp_rfcv2 enable_snmp_rfcv3 enable_traps enable_dbus`,
		},
		{why: "vipd reloads only when told to: schedule `vipd reload` with a timer", keywords: `reload_time_file reload_repeat`},
	}
	for i := range all {
		all[i].review = true
	}
	return all
}
