package lanwatch

import (
	"net/netip"
	"net/url"

	"github.com/vipd/vipd/health"
)

// ServiceProbe returns the probe for a value of drill.probe, and the VIP that it is aimed at. target is a URL;
// tcp://IP:PORT stands for a port. The probe is nil if target is empty or no URL.
func ServiceProbe(target string) (health.Probe, netip.Addr) {
	u, err := url.Parse(target)
	if target == "" || err != nil {
		return nil, netip.Addr{}
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	if at, err := netip.ParseAddrPort(u.Host); u.Scheme == "tcp" && err == nil {
		return health.TCP{Address: at}, ip
	}
	return health.HTTP{URL: target, TLS: health.TLS{Insecure: true}}, ip // no certificate names an address
}
