package diag

import "time"

// The codes about Azure's scheduled events.
var (
	CodeCloudEvent = declare("cloud_event",
		"Azure has scheduled an event for a member")
	CodeMetadataUnreachable = declare("metadata_unreachable",
		"Azure's metadata service does not answer")
)

// CloudEvent describes the scheduled event with that ID, and what vipd does about it.
func CloudEvent(id, text string) Diagnostic { return Diagnostic{CodeCloudEvent, Warning, id, text, ""} }

// MetadataUnreachable says since when the metadata service has not answered.
func MetadataUnreachable(since time.Time) Diagnostic {
	return Diagnostic{
		CodeMetadataUnreachable, Warning, "",
		"the metadata service of Azure has not answered since " + since.Format(time.DateTime) + ", so this host does not see scheduled events",
		"`curl -H Metadata:true 'http://169.254.169.254/metadata/instance/compute/name?api-version=2021-02-01'` " +
			"on this host shows more; outside Azure, take azure.scheduled_events out of the configuration",
	}
}

// The codes about the key cloud. Their subject is the holder, or the standby concerned.
var (
	CloudUnconfirmed = declare("cloud_unconfirmed",
		"the [cloud provider](clouds.md) has not confirmed the holder")
	CloudUnreachable = declare("cloud_unreachable",
		"the holder cannot read from the provider")
	CloudStolen = declare("cloud_stolen",
		"the holder took the address back within the last minute")
	CloudNoAccess = declare("cloud_no_access",
		"a standby could not claim the provider's address")
)

// Unconfirmed says that clients may not reach the holder. why may be empty.
func Unconfirmed(holder, why string) Diagnostic {
	d := caused(CloudUnconfirmed, holder, "the cloud provider has not confirmed that the address points at "+holder, why)
	d.Severity = Critical
	return d
}

// HolderLacksCloud is [Unconfirmed] for a holder that does not ask the provider.
func HolderLacksCloud(holder string) Diagnostic {
	d := Unconfirmed(holder, "its configuration lacks the key cloud, which other hosts have")
	d.Hint = "add the key on " + holder + " or remove it from all hosts, and run `vipd reload`"
	return d
}

// ProviderUnreachable says why the holder no longer knows where the address points.
func ProviderUnreachable(holder, why string) Diagnostic {
	return caused(CloudUnreachable, holder, holder+" cannot ask the cloud provider whether the address still points at it", why)
}

// Stolen says that the holder has repaired the provider's address.
func Stolen(holder string) Diagnostic {
	return Diagnostic{
		CloudStolen, Warning, holder, "the cloud provider's address pointed elsewhere, and " + holder + " has taken it back",
		"after a failover that was a late call; otherwise the provider's audit log shows who moved it",
	}
}

// NoCloudAccess says why a standby would fail to claim.
func NoCloudAccess(standby, why string) Diagnostic {
	return caused(CloudNoAccess, standby, standby+" could not claim the cloud provider's address", why)
}
