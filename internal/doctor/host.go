package doctor

import (
	"cmp"
	"errors"
	"io/fs"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/hostfacts"
)

// peer is another host of the cluster.
type peer struct {
	name    string
	address netip.AddrPort
}

var (
	// errNotApplicable says that the configuration gives a check nothing to examine. The report omits it.
	errNotApplicable = errors.New("not applicable")

	errAlone    = errors.New("this host knows no other host yet")
	errNoDaemon = errors.New("only the daemon knows the other hosts, and it does not answer")
)

// peers lists the other members. A host in no cluster has the hosts of cluster.expect.
func (h *Host) peers() ([]peer, error) {
	var found []peer
	for _, m := range h.status.Cluster.Members {
		if address, err := netip.ParseAddrPort(m.Address); err == nil && !m.Self {
			found = append(found, peer{m.Name, address})
		}
	}
	if len(h.status.Cluster.Members) == 0 {
		for _, address := range h.cfg.Formation.Expect {
			if address != h.cfg.Node.Address {
				found = append(found, peer{address.String(), address})
			}
		}
	}
	switch {
	case len(found) > 0:
		return found, nil
	case h.statusErr != nil:
		return nil, errNoDaemon
	}
	return nil, errAlone
}

// facts returns this host as the daemon examines it.
func (h *Host) facts() hostfacts.Machine {
	machine := hostfacts.Of(h.cfg, h.files)
	machine.Members = h.members()
	return machine
}

// read returns the text of a file, and "" if it can't be read.
func (h *Host) read(name string) string { return hostfacts.Machine{Files: h.files}.Read(name) }

// members returns the names of the other hosts that can hold, by their node IPs.
func (h *Host) members() map[netip.Addr]string {
	names := make(map[netip.Addr]string)
	for _, m := range h.status.Cluster.Members {
		if at, err := netip.ParseAddrPort(m.Address); err == nil && !m.Self && !m.Witness {
			names[at.Addr()] = m.Name
		}
	}
	return names
}

// runs reports whether a process with that name is running. The kernel
// truncates names to 15 bytes (proc_pid_comm(5)).
func (h *Host) runs(program string) bool {
	names, _ := fs.Glob(h.files, "proc/[0-9]*/comm") // the pattern is valid
	return slices.ContainsFunc(names, func(name string) bool {
		return strings.TrimSpace(h.read(name)) == program[:min(len(program), 15)]
	})
}

// detect returns the value of the cluster, or that of the file on a host in no cluster.
func (h *Host) detect() time.Duration {
	return cmp.Or(h.status.Cluster.Detect.Duration(), h.cfg.Detect)
}
