package diag

import "fmt"

// The codes for configurations that leave data unprotected.
var (
	CodeStorageUnfenced = declare("storage_unfenced",
		"an item of `services` can write to [shared storage](fencing.md#unprotected-data) without fencing")
	CodeFenceAgentUnfit = declare("fence_agent_unfit",
		"the [fence agent](fencing.md#agents) needs unfencing, cuts only the network, or switches nothing off")
	CodeSecretReadable = declare("secret_readable",
		"the configuration has a password, and all users can read it")
	CodeParamInDoubt = declare("param_in_doubt",
		"a value in a `params_file` has single quotes, a leading space or a comment")
)

// DeviceUnfenced says that a unit mounts a block device. proceeds says that the group has fencing, and ignores its failure.
func DeviceUnfenced(unit, device string, proceeds bool) Diagnostic {
	lack, remedy := unfenced(proceeds)
	return Diagnostic{
		CodeStorageUnfenced, Warning, unit, unit + " uses the block device " + device + ", which two hosts could write to at once, and " + lack,
		remedy + ", or write {unit: " + unit + ", allow_unfenced: true} if no other host can write to that device",
	}
}

// ResourceUnfenced is [DeviceUnfenced] for an OCF agent.
func ResourceUnfenced(agent string, proceeds bool) Diagnostic {
	lack, remedy := unfenced(proceeds)
	return Diagnostic{
		CodeStorageUnfenced, Warning, agent, agent + " uses storage, which a frozen or cut-off holder would go on writing to, and " + lack,
		remedy + ", or add allow_unfenced: true to this item if no other host can write to its disks",
	}
}

// WriterUnfenced says that an item starts after share, a network file system.
func WriterUnfenced(item, share string, proceeds bool) Diagnostic {
	lack, remedy := unfenced(proceeds)
	return Diagnostic{
		CodeStorageUnfenced, Warning, item,
		item + " starts after the network file system " + share + ", to which two of its instances could write at once, and " + lack,
		remedy + "; if that is harmless, mount with the option ro, or add allow_unfenced: true to this item or to " + share,
	}
}

func unfenced(proceeds bool) (lack, remedy string) {
	if proceeds {
		return "a new holder starts it even if fencing fails", "remove fence_failure: proceed"
	}
	return "the group has no fencing", "configure fencing (/usr/share/doc/vipd/docs/fencing.md)"
}

const powerAgentHint = "use an agent that switches the host off, such as fence_ipmilan, fence_redfish or that of your hypervisor"

// FenceAgentNeedsUnfencing says that an agent expects the action on.
func FenceAgentNeedsUnfencing(agent string) Diagnostic {
	return Diagnostic{
		CodeFenceAgentUnfit, Warning, agent,
		agent + " needs unfencing, which vipd never does, so it may protect nothing, and a fenced host stays cut off", powerAgentHint,
	}
}

// FenceAgentSwitchesNothingOff says that the success of an agent does not end a host.
func FenceAgentSwitchesNothingOff(agent string) Diagnostic {
	return Diagnostic{CodeFenceAgentUnfit, Warning, agent, agent + " switches nothing off, so it cannot keep a hung host from writing", powerAgentHint}
}

// FenceAgentCutsOnlyNetwork says that an agent succeeds while its target still reaches its disks.
func FenceAgentCutsOnlyNetwork(agent string) Diagnostic {
	return Diagnostic{
		CodeFenceAgentUnfit, Warning, agent, agent + " cuts only the network before it succeeds, so it cannot keep a host from writing to a shared disk",
		"use an agent that waits until the host is off: fence_azure_arm without the parameter network_fencing, or fence_aws",
	}
}

// SecretReadable says that all users can read a configuration file with a password.
func SecretReadable(file string) Diagnostic {
	return Diagnostic{
		CodeSecretReadable, Warning, file, file + " has a password of an agent, and all users can read it",
		"move the password to a params_file with mode 0600, or run `chmod o-r " + word(file) + "`; then run `vipd reload`",
	}
}

// ParamInDoubt says that a value in a params_file includes something that its author may not have meant.
func ParamInDoubt(file string, line int, what string) Diagnostic {
	return Diagnostic{
		CodeParamInDoubt, Warning, file, fmt.Sprintf("in line %d of %s, the value would include %s", line, file, what),
		"remove that, or put the value in double quotes if it belongs there",
	}
}
