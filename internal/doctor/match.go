package doctor

import (
	"slices"
	"strings"
)

// mayMatch reports whether a rule's match could be true for another host's
// first packet to a port.
func mayMatch(match any, to port) bool {
	if op := text(match, "op"); op != "==" && op != "in" {
		return true
	}
	left := field(match, "left")
	right := field(match, "right")
	payload := field(left, "payload")
	meta := field(left, "meta")
	ct := field(left, "ct")
	switch protocol := text(payload, "protocol"); protocol {
	case to.protocol, "th":
		return text(payload, "field") != "dport" || contains(right, float64(to.number))
	case "tcp", "udp", "udplite", "icmp", "icmpv6", "igmp", "sctp", "dccp", "esp", "ah":
		return false
	case "ip", "ip6":
		isProtocol := slices.Contains([]string{"protocol", "nexthdr"}, text(payload, "field"))
		return !isProtocol || isOneOf(right, to.protocol)
	}
	switch text(meta, "key") {
	case "l4proto":
		return isOneOf(right, to.protocol)
	case "iif", "iifname":
		return right != "lo"
	}
	switch text(ct, "key") {
	case "state":
		return contains(right, "new")
	case "status":
		return false // nothing has been translated or answered yet
	}
	return true
}

// isOneOf reports whether a match names a protocol, by name or number.
func isOneOf(value any, protocol string) bool {
	number := map[string]float64{"tcp": 6, "udp": 17}[protocol]
	return contains(value, protocol) || contains(value, number)
}

// contains reports whether a value of a match is want, or may contain want.
func contains(value, want any) bool {
	switch v := value.(type) {
	case string:
		return v == want || strings.HasPrefix(v, "@") // a named set
	case float64:
		return v == want
	case []any:
		return slices.ContainsFunc(v, func(one any) bool { return contains(one, want) })
	case map[string]any:
		if set, ok := v["set"]; ok {
			return contains(set, want)
		}
		if limits, ok := v["range"].([]any); ok && len(limits) == 2 {
			low, _ := limits[0].(float64)
			high, _ := limits[1].(float64)
			number, isNumber := want.(float64)
			return isNumber && low <= number && number <= high
		}
	}
	return true
}

// field returns a field of a JSON object; nil if there is none.
func field(object any, name string) any {
	fields, _ := object.(map[string]any)
	return fields[name]
}

// text is [field] for a string value.
func text(object any, name string) string {
	s, _ := field(object, name).(string)
	return s
}
