package config

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/cloud"
)

// Cloud says how the provider's address or route follows the holder.
type Cloud = cloud.Settings

type aws = cloud.AWS

// maxRouteTables is the maximum number of route tables in a group, each of which costs a write in a failover.
const maxRouteTables = 32

// cloud reads the key cloud. The VIPs must have been read first.
func (r *reader) cloud(v value, c *Config) {
	m := r.mapping(v)
	if v.node == nil || m.broken {
		return
	}
	c.Cloud = &Cloud{
		Interval: r.duration(m.get("interval"), 30*time.Second, durationRange{100 * time.Millisecond, time.Hour}),
		Timeout:  r.duration(m.get("timeout"), 2*time.Minute, durationRange{time.Second, time.Hour}),
	}
	script := m.get("script")
	aws := m.get("aws")
	switch {
	case script.node != nil && aws.node != nil:
		r.refuse(value{path: aws.path, at: aws.key}, "remove one of them", "a group has either script or aws")
	case script.node != nil:
		c.Cloud.Script.Command = r.command(script)
		r.places.cloud = firstWord(script)
	case aws.node != nil:
		c.Cloud.AWS = r.aws(r.mapping(aws), c)
	case len(m.values) == len(v.node.Content)/2: // otherwise a misspelled key has been reported
		r.refuse(v, "add, for example, script: /etc/vipd/cloud.sh, or aws: {}", "has neither script nor aws")
	}
}

func (r *reader) aws(m mapping, c *Config) *aws {
	before := len(r.problems)
	a := &aws{
		ElasticIP:        r.matching(m.get("elastic_ip"), `eipalloc-[0-9a-z]+`),
		NetworkInterface: r.matching(m.get("network_interface"), `eni-[0-9a-z]+`),
		Region:           r.matching(m.get("region"), `[a-z][0-9a-z-]*`),
		Endpoint:         r.endpoint(m.get("endpoint")),
		RouteTables:      r.routeTables(m.get("route_tables")),
	}
	switch {
	case m.broken || len(r.problems) > before:
	case a.ElasticIP != "" && r.refusesElasticIP(m.get("elastic_ip"), a, c):
	case c.NoAddress && (len(a.RouteTables) > 0 || a.SecondaryIPs()):
		r.refuse(m.value, "list the addresses in vip, or use only elastic_ip", "has nothing to move with addresses: none")
	case a.SecondaryIPs():
		for _, vip := range c.VIP.Addresses {
			if ip := vip.Prefix.Addr(); ip.Is6() {
				r.refuse(m.value, "use route_tables for IPv6", "EC2 cannot reassign %s in one call", ip)
			}
		}
	}
	return a
}

// elasticIP is a group's Elastic IP, and the interface to whose primary private IP it goes.
type elasticIP struct{ path, id, target string }

// refusesElasticIP refuses the Elastic IP of c if it and that of an earlier group would displace each other. A private IP
// can have only one, and any failover can put two groups on one host.
func (r *reader) refusesElasticIP(v value, a *aws, c *Config) bool {
	own := elasticIP{v.path, a.ElasticIP, a.NetworkInterface}
	if own.target == "" && len(c.VIP.Addresses) > 0 {
		own.target = c.VIP.Addresses[0].Interface
	}
	for _, other := range r.elastic {
		if other.id == own.id {
			r.refuse(v, "give each group its own Elastic IP", "%s is also in %s", own.id, other.path)
			return true
		}
		if other.target == own.target || other.target == "" || own.target == "" {
			r.refuse(v, "associate each Elastic IP with a VIP and write aws: {}, or give each group its own network_interface",
				"would displace %s whenever one host holds both groups", other.path)
			return true
		}
	}
	r.elastic = append(r.elastic, own)
	return false
}

// routeTables reads the IDs of the route tables.
func (r *reader) routeTables(v value) (ids []string) {
	items := r.list(v)
	if (items != nil && len(items) == 0) || len(items) > maxRouteTables {
		r.refuse(v, fmt.Sprintf("list 1 to %d tables", maxRouteTables), "there are %d route tables", len(items))
		return nil
	}
	for _, item := range items {
		id := r.matching(item, `rtb-[0-9a-z]+`)
		if id != "" && slices.Contains(ids, id) {
			r.refuse(item, "list each table once", "%s is a duplicate", id)
		}
		ids = append(ids, id)
	}
	return ids
}

// matching reads a text of the given form, or returns "".
func (r *reader) matching(v value, form string) string {
	text, ok := r.text(v)
	if ok && (len(text) > 64 || !regexp.MustCompile(`^`+form+`$`).MatchString(text)) {
		r.wrongKind(v)
		return ""
	}
	return text
}

// endpoint reads the URL of an API. The messages do not quote it, since a rejected one may contain a secret.
func (r *reader) endpoint(v value) string {
	text, ok := r.text(v)
	u, err := url.Parse(text)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != ""
	if ok && (!isHTTP || strings.ContainsAny(text, "@?#")) {
		r.refuse(v, "write, for example, "+keyAt(v.path).assignment(), "is not an HTTP URL without a user and a query")
		return ""
	}
	return text
}

// cloudField is the field of a key in the section cloud.
func cloudField(text func(Cloud) string) field {
	return shown(func(c *Config) string {
		if c.Cloud == nil {
			return ""
		}
		return text(*c.Cloud)
	})
}

func awsField(text func(aws) string) field {
	return cloudField(func(c Cloud) string {
		if c.AWS == nil {
			return ""
		}
		return text(*c.AWS)
	})
}

func awsText(c Cloud) string {
	a := c.AWS
	if a == nil {
		return ""
	}
	text := a.String()
	for _, d := range []detail{{"region", a.Region}, {"endpoint", a.Endpoint}, {"network_interface", a.NetworkInterface}} {
		if d.value != "" {
			text += "; " + d.name + " " + d.value
		}
	}
	return text
}

// CloudText describes the key cloud in one line.
func CloudText(c Cloud) string {
	return fmt.Sprintf("%s; interval %s, timeout %s",
		cmp.Or(commandText(c.Script.Command), "AWS, "+awsText(c)), FormatDuration(c.Interval), FormatDuration(c.Timeout))
}

// hasCloudScript reports whether the group has cloud.script.
func (c *Config) hasCloudScript() bool { return c.Cloud != nil && len(c.Cloud.Script.Command) > 0 }
