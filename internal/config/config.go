package config

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/fence/watchdog"
	"github.com/vipd/vipd/internal/scriptrunner"
	"github.com/vipd/vipd/internal/services/ocf"
	"github.com/vipd/vipd/vip"
)

// Config is the content of one file, with the defaults filled in.
type Config struct {
	// File is the path given to [Load].
	File string
	// Name is the instance name: the base name of File without its extension,
	// such as "vipd" for /etc/vipd/vipd.yaml.
	Name string
	// Group is the name of a group in the file; empty for the top level, which is
	// the default group.
	Group string
	// Groups are the named groups, in file order. Each is a complete Config that
	// shares the host-wide settings of the top level, and has its own
	// Node.Priority, VIP, Services, Checks, Hooks, Probe, DrillProbe, DrainTime, DataDir
	// and Socket. If there are groups, the top level may have no VIPs.
	Groups []*Config
	// Node is this host as the other members know it.
	Node Node
	// VIP lists the VIPs and their options. A witness has none. VIP.Instance is
	// Socket.
	VIP vip.Config
	// NoAddress says that the group only elects a holder, for its hooks and routes: vip.addresses is none.
	NoAddress bool
	// Detect is the failure detection time: how long a holder may be unreachable
	// before a failover, 50 ms … 60 s. All members need the same value.
	Detect time.Duration
	// Checks decide whether this host is healthy. Without checks the host is always healthy.
	Checks []health.Check
	// Services are the units that run on the holder only, in the order in which they start.
	Services []Service
	// VIPAfter is the Unit of the item of Services that starts before the VIPs are bound, and stops
	// after they are removed. If it is empty, the VIPs come before all items.
	VIPAfter string
	// Cloud moves the provider's address or route with the VIPs; nil if there is none.
	Cloud *Cloud
	// Watchdog resets this host if it loses the lease and does not stop the service in time; zero if there is none.
	Watchdog watchdog.Settings
	// Hooks are the operator's scripts. Hooks.Notifies is false if there are none.
	Hooks hooks.Config
	// StopLast makes a switchover stop the service only after removing the VIPs,
	// so the service briefly runs on two hosts.
	StopLast bool
	// FenceProceeds makes a new holder bind the VIPs even if its fence script
	// fails. Otherwise it waits until the script succeeds.
	FenceProceeds bool
	// SandboxScripts makes checks and hooks run as children of the daemon, in its
	// sandbox, and never through the script runner.
	SandboxScripts bool
	// ScriptUmask is the umask of checks and hooks as four octal digits; empty for that of the unit that runs them.
	ScriptUmask string
	// Preempt makes this host take over from a lower-priority holder once it has
	// outranked it for PreemptDelay (0 … 1 h).
	Preempt      bool
	PreemptDelay time.Duration
	// Spread distributes the groups evenly over the hosts of equal priority.
	Spread bool
	// Formation configures automatic bootstrap, which is off if Formation.Expect
	// is empty.
	Formation Formation
	// Witness configures a witness in an object store. It is empty if there is
	// none, or if an operator adds one that the hosts access with their cloud
	// identity.
	Witness Witness
	// AllowTwoVoters accepts a cluster of two voters, which tolerates no failure.
	AllowTwoVoters bool
	// ReleaseUnwell releases the VIPs while all hosts are unhealthy. Otherwise
	// the best unhealthy host holds them.
	ReleaseUnwell bool
	// Grace is how long a holder that has lost the lease keeps the VIPs and the
	// service, with the gate closed, provided no other host holds: 0 … 1 min.
	Grace time.Duration
	// DrainTime is how long the probe fails before a switchover stops the
	// service, 0 … 10 min.
	DrainTime time.Duration
	// Probe configures the endpoint for load balancer health probes.
	Probe Probe
	// DrillProbe is drill.probe as a URL on a VIP, in which tcp://IP:PORT stands for a port; "" if it is not set.
	DrillProbe string
	// Admin configures the monitoring endpoint.
	Admin Admin
	// ScheduledEvents moves the VIPs off a host before Azure's scheduled
	// maintenance.
	ScheduledEvents bool
	// Log configures logging.
	Log Log
	// DataDir is the absolute path of the directory for persistent state. The
	// default is /var/lib/vipd, or /var/lib/vipd/NAME for an instance not named
	// "vipd".
	DataDir string
	// Socket is the control socket: an absolute path of at most 107 bytes
	// (sun_path, unix(7)). The default is /run/vipd/NAME.sock.
	Socket string

	mayDiffer  []string // the keys in which the hosts are meant to differ
	source     source
	places     places
	dispatcher *scriptrunner.Dispatcher // see [Config.VetScripts]
}

// Node is a host as the other members know it.
type Node struct {
	// Name is unique among the members; 1 … 63 letters, digits, '_', '.', '-'.
	Name string
	// Address is the node IP and the peer port. If the file names no IP, see [Config.CompleteAddress].
	Address netip.AddrPort
	// Priority ranks this host as a holder, 1 … 254; higher is preferred.
	Priority int
	// Witness makes this host vote but never hold the VIPs.
	Witness bool
}

// Formation holds the settings for automatic cluster bootstrap.
type Formation struct {
	// Expect lists the node addresses of all hosts, including this one: 2 … 32
	// distinct addresses.
	Expect []netip.AddrPort
	// SecretFile is the absolute path of the file with the hosts' shared secret;
	// see [Config.Secret].
	SecretFile string
}

// Probe configures the endpoint at which a load balancer checks whether this
// host should receive traffic.
type Probe struct {
	// Listen is the listen address; zero disables the endpoint.
	Listen netip.AddrPort
	// WaitForHook makes the probe fail until the MASTER hook has succeeded.
	WaitForHook bool
	// OnlyHolder makes the probe fail on a host that only relays to the holder.
	OnlyHolder bool
}

// Admin configures the HTTP endpoint for monitoring and the status page.
type Admin struct {
	// Listen is the listen address; zero disables the endpoint.
	Listen netip.AddrPort
	// TLS has the files for HTTPS; TLS.Certificate is empty for HTTP.
	TLS trust.Files
}

// URL returns the URL of path on the admin endpoint.
func (a Admin) URL(path string) string {
	if a.TLS.Certificate != "" {
		return "https://" + a.Listen.String() + path
	}
	return "http://" + a.Listen.String() + path
}

// places records the file positions of the values that CheckHost examines.
type places struct {
	node       value            // node.address
	name       value            // node.name
	expect     value            // cluster.expect
	admin      value            // admin.listen
	addresses  []value          // each VIP
	interfaces []value          // the interface of each address, from vip.interface or from the address
	checks     []value          // the program, interface or CA file of each check
	clients    []clientFiles    // of the HTTPS checks that have a client certificate
	services   []value          // the name of each unit
	users      []value          // the user of each check
	cloud      value            // the program of cloud.script
	user       value            // hooks.user
	listen     value            // probe.listen
	secret     value            // cluster.secret_file
	hooks      map[string]value // the program of each hook, by hook name
	fencing    fencingPlaces
	dataDir    value // data_dir
	socket     value

	witness, vip, vipAfter, fenceFailure value // what the mode of a pair may contradict

	resources  map[*ocf.Resource]resourcePlaces
	protection protection
}

// Load reads and validates file. Any error is an [*Errors] with all of the
// file's problems, sorted by position. Apart from the file, Load reads only the
// host name, which is the default for node.name.
func Load(file string) (*Config, error) {
	data, err := read(file)
	if err != nil {
		return nil, unreadable(file, err)
	}
	hostname, err := os.Hostname()
	if err != nil {
		hostname = "" // rejected later, unless the file sets node.name
	}
	c, err := parse(file, data, hostname)
	if err == nil {
		c.loadParamsFiles()
	}
	return c, err
}

// Vet is like Load, for a file that may be for another host, whose name is
// unknown. The file "-" is read from stdin, and is called "stdin" in messages.
func Vet(file string, stdin io.Reader) (*Config, error) {
	var data []byte
	var err error
	if file == "-" {
		file = "stdin"
		data, err = io.ReadAll(io.LimitReader(stdin, maxSize+1))
	} else {
		data, err = read(file)
	}
	if err != nil {
		return nil, unreadable(file, err)
	}
	return parse(file, data, "host")
}

// SocketOf returns the control socket that file configures, ignoring errors in
// the file, so that a running daemon stays reachable after its file has been
// broken.
func SocketOf(file string) string {
	data, _ := read(file) // an empty file yields the default
	r := &reader{source: newSource(file, data)}
	fallback := defaultSocket(r.instance(file))
	root, ok := (parser{r}).tree(data)
	if !ok {
		return fallback
	}
	if socket := r.socket(r.mapping(root).get("socket"), fallback); socket != "" {
		return socket
	}
	return fallback
}

func read(file string) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, maxSize+1))
}

func unreadable(file string, err error) *Errors {
	hint := "the file must be readable by the user who runs vipd (root, usually)"
	if errors.Is(err, fs.ErrNotExist) {
		hint = "write the file, or say where it is with --config FILE"
	}
	if pathError, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathError.Err // the message begins with the path already
	}
	return &Errors{Problems: []Problem{{File: file, Message: fmt.Sprintf("cannot be read: %v", err), Hint: hint}}}
}

// parse is Load for data already in memory.
func parse(file string, data []byte, hostname string) (*Config, error) {
	r := &reader{source: newSource(file, data)}
	c := &Config{File: file, Name: r.instance(file)}
	root, parsed := (parser{r}).tree(data)
	if parsed {
		r.file(r.mapping(root), c, hostname)
		r.limitAddresses(c)
	}
	r.blameLookalikes(parsed)
	if err := sortedErrors(r.problems); err != nil {
		return nil, err
	}
	c.source = r.source
	c.places = r.places
	if err := c.CheckPair(c.Witness.pairMode()); err != nil {
		return nil, err
	}
	return c, nil
}

// file reads the top-level keys. The node section comes first, because the VIPs
// are compared with node.address and a witness allows few other keys.
func (r *reader) file(m mapping, c *Config, hostname string) {
	r.taken = taken{make(map[netip.Addr]position), make(map[netip.Addr]string), make(map[uint16]string), make(map[string]string)}
	node := r.mapping(m.get("node"))
	r.node(node, c, hostname)
	r.places.witness = node.get("witness")
	if c.Node.Witness {
		r.witness(m, node)
	} else {
		r.holder(m, c)
	}
	if admin := m.get("admin"); admin.node != nil { // checked against the addresses read above
		c.Admin = readAdmin(r, r.mapping(admin))
	}
	r.cluster(m.get("cluster"), c)
	c.mayDiffer = r.mayDiffer(m.get("may_differ"))
	c.Witness = readWitness(r, m.get("witness"))
	r.topLevel(m, c, perHost)
	if c.VIP.Relay != nil {
		c.VIP.Relay.Valid = c.Detect
	}
	r.section(r.mapping(m.get("azure")), c)
	r.log(r.mapping(m.get("log")), c)
	c.DataDir = r.path(m.get("data_dir"), defaultDataDir(c.Name))
	r.places.dataDir = m.get("data_dir")
	r.places.socket = m.get("socket")
	c.Socket = r.socket(m.get("socket"), defaultSocket(c.Name))
	c.VIP.Instance = c.Socket
	if c.VIP.Relay != nil {
		c.VIP.Relay.Memory = c.Socket + ".relay"
	}
	if c.DataDir == c.Socket {
		r.refuse(m.get("socket"), "leave socket out, its default is fine", "is the same path as data_dir")
	}
	groups{r, c}.read(m.get("groups"))
}

// instance derives the name of the instance from the name of the file. The name becomes part of
// paths, of a unit's name and of the arguments of scripts.
func (r *reader) instance(file string) string {
	base := filepath.Base(file)
	name := strings.TrimSuffix(base, filepath.Ext(base))
	if !isName(name) {
		r.problems = append(r.problems, Problem{
			File:    file,
			Message: fmt.Sprintf("the file's name gives the instance its name, and %s cannot be one", quote(name)),
			Hint:    "rename the file to letters, digits, '_', '.' and '-', for example vipd.yaml or web.yaml",
		})
	}
	return name
}

func defaultDataDir(instance string) string {
	if instance == "vipd" {
		return "/var/lib/vipd"
	}
	return "/var/lib/vipd/" + instance
}
