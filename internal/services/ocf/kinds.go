package ocf

import (
	"regexp"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/services/mount"
)

// The agents that vipd refuses or restricts, by type. Other providers ship copies under the same names.
const (
	addressAgents = "IPaddr IPaddr2 IPv6addr IPsrcaddr SendArp VIPArip"
	cloudAgents   = "aliyun-vpc-move-ip aws-vpc-move-ip aws-vpc-route53 awseip awsvip gcp-vpc-move-ip gcp-vpc-move-route gcp-vpc-move-vip " +
		"ocivip openstack-floating-ip openstack-virtual-ip"
	promotableAgents = "SAPInstance Stateful conntrackd db2 drbd galera mariadb mpathpersist rabbitmq-server-ha redis sg_persist"
	pacemakerAgents  = "CTDB ClusterMon Evmsd NodeUtilization SysInfo azure-events azure-events-az clvm ethmonitor lvmlockd lxd-info " +
		"machine-info openstack-cinder-volume openstack-info ovsmonitor pingd rabbitmq-cluster storage-mon"
	// standaloneAgents mention Pacemaker's tools or roles, and run a single instance without them.
	standaloneAgents = "Dummy SAPDatabase VirtualDomain Xen mysql pgsql"
	// storageAgents activate or export a block device, or run a virtual machine on one.
	storageAgents = "AoEtarget EvmsSCC Filesystem ICP LVM LVM-activate LinuxSCSI ManageRAID Raid1 ServeRAID VirtualDomain Xen ZFS crypt " +
		"gcp-pd-move iSCSILogicalUnit iSCSITarget iscsi mdraid nvmet-namespace nvmet-port nvmet-subsystem oraasm scsi2reservation sfex " +
		"vdo-vol vmware"
	// sharingAgents store nothing, or run a server that commonly uses one share from several hosts.
	sharingAgents = "Delay Dummy MailTo Route apache azure-lb gcp-ilb iface-bridge iface-macvlan iface-vlan nginx portblock pound symlink varnish"
	// harmlessFilesystems are local to a host, or are made to be mounted by several.
	harmlessFilesystems = "ceph cifs efs glusterfs lustre nfs nfs4 overlay ramfs smb3 smbfs tmpfs"
	pgsqlReplication    = "check_wal_receiver master_ip node_list primary_conninfo_opt replication_slot_name repuser restart_on_promote"
	mysqlReplication    = "evict_outdated_slaves max_slave_lag reader_attribute"
)

func among(word, list string) bool { return slices.Contains(strings.Fields(list), word) }

const (
	replicationHint = "let the service manage its replication, and follow the primary with an exclusive check; see /usr/share/doc/vipd/docs/recipes.md"
	pacemakerHint   = "list the service's systemd unit instead, or use a check if the agent only monitors"
)

// Refusal returns why vipd does not run the agent, as far as its name tells, or nil.
func (r *Resource) Refusal() error {
	switch {
	case among(r.Type, addressAgents):
		return hint.New(r.Agent()+" manages an address, which no gate would protect", "put the address into vip.addresses, and a route from it into vip.routes")
	case among(r.Type, cloudAgents):
		return hint.New(r.Agent()+" moves a cloud address, and a late call could take it from the holder", "use the key cloud instead")
	case among(r.Type, promotableAgents):
		return r.promotable()
	case among(r.Type, pacemakerAgents), r.Provider == "pacemaker" && r.Type != "Dummy":
		return hint.New(r.Agent()+" needs Pacemaker", pacemakerHint)
	}
	return nil
}

func (r *Resource) promotable() error {
	return hint.New(r.Agent()+" is promotable, which needs Pacemaker", "list the service's systemd unit instead, or "+replicationHint)
}

// ParamRefusal returns why vipd does not pass a parameter to the agent, or nil.
func (r *Resource) ParamRefusal(name string) error {
	switch value := r.Params[name]; {
	case strings.HasPrefix(name, "CRM_"):
		return hint.New(name+" is set by the cluster manager", "remove it; the timeouts and the interval have keys of their own")
	case r.Type == "pgsql" && (among(name, pgsqlReplication) || (name == "rep_mode" && value != "none")),
		r.Type == "mysql" && (among(name, mysqlReplication) || strings.HasPrefix(name, "replication_")):
		return hint.New(name+" is for replication, which needs Pacemaker", "remove it to run a single instance, or "+replicationHint)
	case r.Type == "LVM-activate" && name == "vg_access_mode" && among(value, "clvmd lvmlockd"):
		return hint.New(name+" names a lock manager, which needs Pacemaker", "write system_id or tagging")
	}
	return nil
}

// IsStorage reports whether data can be destroyed if the resource runs on two hosts.
func (r *Resource) IsStorage() bool {
	if r.Type == "Filesystem" {
		binds := slices.ContainsFunc(strings.Split(r.Params["options"], ","), func(o string) bool { return among(o, "bind rbind") })
		return !binds && !among(r.Params["fstype"], harmlessFilesystems)
	}
	return among(r.Type, storageAgents)
}

// Mount returns what the resource mounts, and whether it is a file system.
func (r *Resource) Mount() (mount.Source, bool) {
	if r.Type != "Filesystem" {
		return mount.Source{}, false
	}
	return mount.Source{What: r.Params["device"], Type: r.Params["fstype"], Options: r.Params["options"]}, true
}

// disk returns the block device that the resource mounts, if this host has it.
func (r *Resource) disk() (mount.Device, bool) {
	source, _ := r.Mount()
	return source.Device()
}

// ToleratesSharing reports whether two instances of the resource are known to be harmless on one network file system.
func (r *Resource) ToleratesSharing() bool { return among(r.Type, sharingAgents) }

// pacemakerTool matches one of Pacemaker's tools outside a comment.
var pacemakerTool = regexp.MustCompile(`(?m)^[^#\n]*\b(crm_(?:attribute|master|mon|node|resource)|attrd_updater|cibadmin)\b`)

// sourceRefusal returns why vipd does not run an agent with this text, or nil.
func (r *Resource) sourceRefusal(source []byte) error {
	if call := pacemakerTool.FindSubmatch(source); call != nil && !among(r.Type, standaloneAgents) {
		return hint.New(r.Agent()+" needs Pacemaker: it calls "+string(call[1]), pacemakerHint)
	}
	return nil
}
