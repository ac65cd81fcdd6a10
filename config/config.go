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

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/trust"
	"github.com/vipd/vipd/vip"
)

// Config is the content of one file, with the defaults filled in.
type Config struct {
	// File is the path given to [Load].
	File string
	// Name tells this instance from others on the same host: the base name of File
	// without its extension, "vipd" for /etc/vipd/vipd.yaml.
	Name string
	// Group is the name of a group in the file; empty at the outermost level.
	Group string
	// Groups are the groups of the file, in the order of the file. Each one is a whole Config: what
	// all groups of a host have in common is that of the file. Node.Priority, VIP, Checks, Hooks,
	// Probe, DrillProbe, DrainTime, DataDir and Socket are its own. If there are groups, VIP of the file
	// itself may be without addresses.
	Groups []*Config
	// Node is this host as the other members know it.
	Node Node
	// VIP says which addresses float. A witness has no floating addresses. VIP.Instance is Socket.
	VIP vip.Config
	// Detect is the silence after which a holder counts as lost, 50 ms … 60 s. All members need the
	// same value.
	Detect time.Duration
	// Checks decide whether this host is healthy. Without checks the host is always healthy.
	Checks []health.Check
	// Hooks are the operator's scripts. Hooks.Notifies is false if there are none.
	Hooks hooks.Config
	// StopLast says that a planned move stops the service only after the addresses have left the host,
	// so that the service runs on two hosts for a moment.
	StopLast bool
	// FenceProceeds says that a new holder binds the addresses even if its fence script fails.
	// Otherwise the new holder waits until the script succeeds.
	FenceProceeds bool
	// Preempt says that this host takes over from a holder of lower priority when it has been the
	// better host for PreemptDelay (0 … 1 h).
	Preempt      bool
	PreemptDelay time.Duration
	// Formation says how hosts form a cluster without an operator. Formation.Expect is empty if
	// they do not.
	Formation Formation
	// Witness is for a witness in a store. It is empty if the hosts have none, or use an identity of
	// their cloud for a witness that an operator adds.
	Witness Witness
	// AllowTwoVoters says that the operator accepts a cluster of two voters, which survives no
	// loss.
	AllowTwoVoters bool
	// ReleaseUnwell says that no host holds the addresses while all hosts are unwell. Otherwise the
	// best of the unwell hosts holds.
	ReleaseUnwell bool
	// Grace is how long a holder keeps addresses and service, behind the closed gate, after it has
	// lost the lease and while no other host holds, 0 … 1 min.
	Grace time.Duration
	// DrainTime is how long the probe answers no in a planned move before the service stops, 0 … 10
	// min.
	DrainTime time.Duration
	// Probe configures the answer to health probes of load balancers.
	Probe Probe
	// DrillProbe is the URL that members watch in a drill, on a floating address; tcp://IP:PORT
	// stands for a port. It is empty if neither the file nor a check tells where the service listens.
	DrillProbe string
	// Admin says where and how the daemon answers monitoring.
	Admin Admin
	// ScheduledEvents says that the addresses leave a host before Azure interrupts that host.
	ScheduledEvents bool
	// Log says what the daemon logs.
	Log Log
	// DataDir is the directory for data that must survive a restart. The path is absolute. The
	// default is /var/lib/vipd, or /var/lib/vipd/NAME for an instance with another name than
	// "vipd".
	DataDir string
	// Socket is where the daemon accepts commands: an absolute path of at most 107 bytes (sun_path,
	// unix(7)). The default is /run/vipd/NAME.sock.
	Socket string

	source source
	places places
}

// Node is a host as the other members know it.
type Node struct {
	// Name is unique among the members; 1 … 63 letters, digits, '_', '.', '-'.
	Name string
	// Address is the host's own address and the port of the election.
	Address netip.AddrPort
	// Priority says how much this host is preferred as the holder, 1 … 254; more is better.
	Priority int
	// Witness says that this host votes and never holds the addresses.
	Witness bool
}

// Formation is what hosts need to form a cluster without an operator.
type Formation struct {
	// Expect are the own addresses of all hosts, including this host: 2 … 32 different addresses.
	Expect []netip.AddrPort
	// SecretFile is the absolute path of the file with the secret that only these hosts know; see
	// [Config.Secret].
	SecretFile string
}

// Probe is the health probe of a load balancer: a question over TCP whether this host has the
// addresses.
type Probe struct {
	// Listen is the address on which the daemon answers probes; zero: no address.
	Listen netip.AddrPort
	// WaitForHook says that the answer is no until the notify script has succeeded with MASTER.
	WaitForHook bool
	// Threshold is how many successes in a row the load balancer wants before it sends to a host, 1 …
	// 10; 0 without a probe.
	Threshold int
	// OnlyHolder says that the answer is no on a host that only relays to the holder.
	OnlyHolder bool
}

// Admin is where the daemon answers monitoring and browsers.
type Admin struct {
	// Listen is the address; zero: the daemon does not answer.
	Listen netip.AddrPort
	// TLS has the files for HTTPS; TLS.Certificate is empty for HTTP.
	TLS trust.Files
}

// URL returns where a path of the daemon is found.
func (a Admin) URL(path string) string {
	if a.TLS.Certificate != "" {
		return "https://" + a.Listen.String() + path
	}
	return "http://" + a.Listen.String() + path
}

// places are the places in the file of the values that CheckHost examines.
type places struct {
	node       value            // node.address
	addresses  []value          // each floating address
	interfaces []value          // the interface of each address, from vip.interface or from the address
	checks     []value          // the program, link or CA file of each check
	users      []value          // the user of each check
	user       value            // hooks.user
	listen     value            // probe.listen
	drill      value            // drill.probe
	secret     value            // cluster.secret_file
	hooks      map[string]value // the program of each script of the hooks, by the name of the script
	dataDir    value            // data_dir
	socket     value
}

// maxSize is the greatest length of the file in bytes, so that a wrong path (a log, /dev/zero)
// fails early.
const maxSize = 64 << 10

// Load reads and checks file. Each error is an [*Errors] with all problems of the file, sorted by
// place. Apart from file, Load reads only the host name, which is the default of node.name.
func Load(file string) (*Config, error) {
	data, err := read(file)
	if err != nil {
		return nil, unreadable(file, err)
	}
	hostname, err := os.Hostname()
	if err != nil {
		hostname = "" // refused later, unless the file has node.name
	}
	return parse(file, data, hostname)
}

// Vet is Load for a file that may be for another host, whose name is not known here. The file "-" is
// stdin, which has the name "stdin" in messages.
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

// SocketOf returns where the daemon of file accepts commands, as far as file can be read. A running
// daemon can be asked although somebody has broken its file since.
func SocketOf(file string) string {
	data, _ := read(file) // an empty file has the default
	r := &reader{source: newSource(file, data)}
	unless := DefaultSocket(r.instance(file))
	root, ok := (parser{r}).tree(data)
	if !ok {
		return unless
	}
	if socket := r.socket(r.mapping(root).get("socket"), unless); socket != "" {
		return socket
	}
	return unless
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

// parse is Load for data that was read before.
func parse(file string, data []byte, hostname string) (*Config, error) {
	r := &reader{source: newSource(file, data)}
	c := &Config{File: file, Name: r.instance(file)}
	if root, ok := (parser{r}).tree(data); ok {
		r.file(r.mapping(root), c, hostname)
	}
	if err := inOrder(r.problems); err != nil {
		return nil, err
	}
	c.source, c.places = r.source, r.places
	return c, nil
}

// file reads the outermost keys. The node comes first for two reasons: the floating addresses are
// compared with node.address, and a witness has few other keys.
func (r *reader) file(m mapping, c *Config, hostname string) {
	r.taken = taken{make(map[netip.Addr]position), make(map[netip.Addr]string), make(map[uint16]string)}
	node := r.mapping(m.get("node"))
	r.node(node, c, hostname)
	if c.Node.Witness {
		r.witness(m, node)
	} else {
		r.holder(m, c)
	}
	if admin := m.get("admin"); admin.node != nil { // compared with the addresses that were read before
		c.Admin = readAdmin(r, r.mapping(admin))
	}
	r.cluster(m.get("cluster"), c)
	c.Witness = readWitness(r, m.get("witness"))
	r.topLevel(m, c, perHost)
	if c.VIP.Relay != nil {
		c.VIP.Relay.Valid = c.Detect
	}
	r.section(r.mapping(m.get("azure")), c)
	r.log(r.mapping(m.get("log")), c)
	c.DataDir = r.path(m.get("data_dir"), defaultDataDir(c.Name))
	r.places.dataDir, r.places.socket = m.get("data_dir"), m.get("socket")
	c.Socket = r.socket(m.get("socket"), DefaultSocket(c.Name))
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
