package setup

import (
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
)

// Request holds the flags of a setup, as the operator gave them.
type Request struct {
	VIPs         []string // IP or IP/LENGTH
	Services     []string // systemd units, in start order
	Interface    string   // of the VIPs; "" derives it
	Address      string   // IP, IP:PORT or :PORT of this host; "" derives it
	LoadBalancer bool
	Witness      bool          // the host only votes, and ignores the fields about VIPs, services and the store
	Store        string        // the URL for a witness in an object store
	Pair         pair.Mode     // instead of Store
	Detect       time.Duration // 0 is the default
}

// SetsUp reports whether there is anything to set up.
func (r Request) SetsUp() bool { return r.Witness || len(r.VIPs) > 0 }

// effective returns r without the fields that do not apply.
func (r Request) effective() Request {
	if r.Witness {
		return Request{Witness: true, Address: r.Address, Detect: r.Detect}
	}
	return r
}

// Flags returns the flags that are the same on all hosts, quoted for a shell.
func (r Request) Flags() string {
	var words []string
	for _, vip := range r.VIPs {
		words = append(words, "--vip", hint.Quote(vip))
	}
	for _, unit := range r.Services {
		words = append(words, "--service", hint.Quote(unit))
	}
	if r.Interface != "" {
		words = append(words, "--interface", hint.Quote(r.Interface))
	}
	if r.LoadBalancer {
		words = append(words, "--load-balancer")
	}
	if r.Witness {
		words = append(words, "--witness")
	}
	if r.Store != "" {
		words = append(words, "--witness-url", hint.Quote(r.Store))
	}
	if r.Pair != "" {
		words = append(words, "--pair", string(r.Pair))
	}
	return WithDetect(strings.Join(words, " "), r.Detect)
}

// WithDetect returns the result of [Request.Flags] with another detect; 0 is the default.
func WithDetect(flags string, detect time.Duration) string {
	const flag = " --detect "
	flags, _, _ = strings.Cut(flags, flag)
	if detect > 0 {
		flags += flag + detect.String()
	}
	return flags
}

// pairFlag matches --pair in the result of [Request.Flags].
var pairFlag = regexp.MustCompile(` --pair [a-z]+`)

// WithoutPair returns the result of [Request.Flags] for a host that will not be one of a pair.
func WithoutPair(flags string) string { return pairFlag.ReplaceAllString(flags, "") }

// parseVIP reads IP or IP/LENGTH.
func parseVIP(text string) (netip.Prefix, error) {
	if ip, err := netip.ParseAddr(text); err == nil && ip.Zone() == "" {
		return netip.PrefixFrom(ip, ip.BitLen()), nil
	}
	prefix, err := netip.ParsePrefix(text)
	if err != nil {
		return prefix, invalid(diag.SetupBadFlag("--vip", text, "write an IP address such as 10.11.12.20, 10.11.12.20/24 or fd00::20"))
	}
	return prefix, nil
}

// parseAddress reads IP, IP:PORT or :PORT. A part that is not given is zero.
func parseAddress(text string) (ip netip.Addr, port uint16, err error) {
	if ip, err = netip.ParseAddr(text); err == nil || text == "" {
		return ip, 0, nil
	}
	if both, err := netip.ParseAddrPort(text); err == nil && both.Port() > 0 {
		return both.Addr(), both.Port(), nil
	}
	if digits, ok := strings.CutPrefix(text, ":"); ok {
		if number, err := strconv.ParseUint(digits, 10, 16); err == nil && number > 0 {
			return ip, uint16(number), nil
		}
	}
	return ip, 0, invalid(diag.SetupBadFlag("--address", text, "write this host's own IP, as in 10.11.12.4, 10.11.12.4:7601 or :7601"))
}

// usageError is a refusal that other flags can avoid.
type usageError struct{ error }

func invalid(d diag.Diagnostic) error { return usageError{d.Err()} }

func (e usageError) Unwrap() error { return e.error }

// ExitCode is that of an invalid command.
func (usageError) ExitCode() int { return 2 }
