package config

import (
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/hint"
)

// vipAfter reads the place of the VIPs among the services. The services and the hooks must have been read.
func (r *reader) vipAfter(m mapping, c *Config) {
	v := m.get("vip_after")
	name, ok := r.text(v)
	switch {
	case !ok:
	case c.NoAddress:
		r.refuseWithoutAddress(m, "vip_after")
	case len(c.Services) == 0:
		r.requires(v, "services")
	case c.StopLast:
		r.refuse(v, "remove stop_last, or remove vip_after if the service may run on two hosts", "cannot be used together with hooks.stop_last")
	default:
		c.VIPAfter = r.listedItem(v, name, c.Services)
		r.places.protection.strict = true
	}
}

// listedItem returns the full name of the item that name refers to, or "". A name without a type is that of an OCF
// item if there is one, and otherwise that of a service.
func (r *reader) listedItem(v value, name string, list []Service) string {
	var names, stems []string
	for _, s := range list {
		stem := s.Unit
		if s.IsUnit() {
			stem, _, _ = strings.CutLast(s.Unit, ".")
		}
		names = append(names, s.Unit)
		stems = append(stems, stem)
	}
	for _, full := range []string{name, name + ".service"} {
		if slices.Contains(names, full) {
			return full
		}
	}
	remedy := "write one of " + strings.Join(names, ", ")
	spellings := slices.Concat(names, stems)
	if near, ok := hint.Nearest(name, spellings); ok {
		remedy = "did you mean " + names[slices.Index(spellings, near)%len(names)] + "?"
	}
	r.refuse(v, remedy, "%s is not in services", quote(name))
	return ""
}
