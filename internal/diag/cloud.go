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
