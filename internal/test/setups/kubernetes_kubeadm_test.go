//go:build kernels

package setups

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/test/lab"
	"github.com/vipd/vipd/internal/test/testkit"
)

// nodesDetect outlasts the stalls of an emulated CPU that starts containers.
const nodesDetect = 10 * time.Second

// nodes are two guests with kubeadm, a kubelet and containerd. The images of the control plane are not at hand, so its
// programs run once, from kubeadm's manifests, on a third host. That host is also vipd's witness.
type nodes struct {
	*site
	first, second *guest
	plane         *lab.Host
}

// smallKubeadm accepts a small guest without a registry or a kernel configuration. It leaves out kube-proxy, whose
// image is missing, and adds no member to etcd.
const smallKubeadm = `#!/bin/sh
case $1 in
init) set -- "$@" --kubernetes-version %s --skip-phases addon/kube-proxy ;;
join) set -- "$@" --skip-phases check-etcd,etcd-join,control-plane-join/etcd ;;
esac
exec /usr/bin/kubeadm "$@" --ignore-preflight-errors ImagePull,NumCPU,SystemVerification`

// forwardPorts makes the control plane on the third host look local.
const forwardPorts = `cd /etc/systemd/system
mkdir -p sockets.target.wants
for port in 6443 10257 10259; do
	printf '[Socket]\nListenStream=%s\n' $port >forward$port.socket
	printf '[Service]\nExecStart=/lib/systemd/systemd-socket-proxyd 10.11.12.6:%s\n' $port >forward$port.service
	ln -s ../forward$port.socket sockets.target.wants
done
systemctl start forward{6443,10257,10259}.socket`

func newNodes(t *testing.T) *nodes {
	s := newSite(t, "10.11.12.10")
	s.kubeadm(s.Hosts[0], "certs all") // the one API server needs a certificate with the addresses of all hosts
	certificates := s.run(s.Hosts[0], "tar -cz etc/kubernetes | base64 -w 0")
	guests := s.bootGuests(2)
	n := &nodes{site: s, first: guests[0], second: guests[1], plane: s.startWitness(s.Hosts[2], nodesDetect)}
	n.first.sh("echo " + certificates + " | base64 -d | tar -C / -xz")
	s.onEach(guests, func(g *guest) string {
		file := s.example(g.Host, "kubernetes/vipd.yaml") + fmt.Sprintln("detect:", nodesDetect)
		file = strings.Replace(file, "timeout: 3s", "timeout: "+nodesDetect.String(), 1)
		return writeFile("vipd.yaml", file) +
			writeFile("/usr/local/bin/kubeadm", fmt.Sprintf(smallKubeadm, s.kubernetesVersion())) +
			"chmod +x /usr/local/bin/kubeadm; install -D -m 644 -t /etc/vipd vipd.yaml"
	})
	return n
}

// documented returns the code block of docs/container.md that has this text.
func (n *nodes) documented(text string) string {
	page := testkit.Read(n.t, "../../../docs/container.md")
	for _, block := range regexp.MustCompile("(?ms)^```\\w*\n(.*?)^```$").FindAllStringSubmatch(page, -1) {
		if strings.Contains(block[1], text) {
			return block[1]
		}
	}
	n.t.Fatalf("docs/container.md has no block with %q", text)
	return ""
}

// runKubeadm runs a script that calls kubeadm, and returns its output. Once kubeadm has configured the kubelet, which
// would now start the control plane, it calls startPlane. At the end it removes the control plane's pods, since the
// kubelet's attempts to pull their images would take all of an emulated CPU.
func (n *nodes) runKubeadm(g *guest, script string, startPlane func()) string {
	n.t.Helper()
	var out string
	ended := make(chan error, 1)
	go func() {
		var err error
		out, err = g.try(script)
		ended <- err
	}()
	n.eventually("kubeadm starts the kubelet", func() error {
		if len(ended) > 0 {
			n.t.Fatal("the script has ended without a control plane: ", <-ended)
		}
		_, err := g.try("test -e /var/lib/kubelet/config.yaml")
		return err
	})
	n.note("kubeadm starts the kubelet on " + g.Name)
	startPlane()
	n.must(<-ended)
	n.note("kubeadm has finished on " + g.Name)
	g.sh("rm /etc/kubernetes/manifests/kube-*.yaml; rm -f /etc/kubernetes/manifests/etcd.yaml")
	return out
}

// initFirst runs a script with `kubeadm init` on the first guest, and returns the command that joins the second.
func (n *nodes) initFirst(script string) string {
	n.t.Helper()
	out := n.runKubeadm(n.first, script, func() {
		_, err := n.plane.WriteFile("files", n.first.sh("tar -C / -c etc/kubernetes | base64"), 0o600)
		n.must(err)
		n.run(n.plane, "base64 -d files | tar -x; sed -i s/10.11.12.4:/10.11.12.6:/ etc/kubernetes/*.conf")
		n.startEtcd([]*lab.Host{n.plane})
		n.startManifest(n.plane, "kube-apiserver")
		n.awaitAPIServer(n.plane)
		n.startManifest(n.plane, "kube-controller-manager")
		n.startManifest(n.plane, "kube-scheduler")
		n.first.sh(forwardPorts)
	})
	join := regexp.MustCompile(`kubeadm join (.*\\\n)+.*--certificate-key \w+`).FindString(out)
	if join == "" {
		n.t.Fatal("kubeadm has printed no command that joins the control plane:\n", out)
	}
	return join + "\n"
}

// joinSecond runs a script with `kubeadm join` on the second guest.
func (n *nodes) joinSecond(script string) {
	n.t.Helper()
	n.runKubeadm(n.second, script, func() { n.second.sh(forwardPorts) })
	n.second.await("the control plane's sandboxes have ended", "[ $(pgrep --count busybox) -le 1 ]")
}

func (n *nodes) joinWitness(member *guest, token string) {
	n.t.Helper()
	_, err := n.command(n.plane, "join", member.Address.String(), "--token", token)
	n.must(err)
}

func (n *nodes) startClient() *apiClient {
	return n.startAPIClient(testkit.Read(n.t, n.plane.Dir+"/etc/kubernetes/admin.conf"), time.Second)
}

// moveTo is a switchover.
func (n *nodes) moveTo(g *guest) {
	n.t.Helper()
	_, err := n.command(n.plane, "transfer", g.Name)
	n.must(err)
}

// The VIP is on the second host when kubeadm starts on the first.
func TestKubernetesInstallsWithThePackage(t *testing.T) {
	n := newNodes(t)
	n.onEach([]*guest{n.first, n.second}, func(*guest) string {
		return "dpkg --install vipd.deb\n" + startChecked
	})
	n.second.sh("vipd init")
	token := n.second.sh("vipd token create --uses 2 2>/dev/null")
	n.first.sh("vipd join 10.11.12.5 --token " + token)
	n.joinWitness(n.second, token)
	n.second.await("it has the VIP", "ip address show eth0 | grep -F 10.11.12.10/")

	page := testkit.Read(t, "../../../docs/container.md")
	join := n.initFirst(regexp.MustCompile("`(kubeadm init .*?)`").FindStringSubmatch(page)[1])
	n.joinSecond(join)
	client := n.startClient()
	if holder := n.awaitHealth(n.plane); holder != n.first.Host {
		t.Fatalf("%s holds", holder)
	}
	client.survive("switchover", func() { n.moveTo(n.second) })
}

func TestKubernetesInstallsWithThePod(t *testing.T) {
	n := newNodes(t)
	function := n.documented("nsenter")
	join := n.initFirst(function + n.documented("--skip-phases"))
	token := n.first.sh(function + "vipd token create --uses 2 2>/dev/null")
	n.joinSecond(function + join + strings.Replace(n.documented("until vipd join"), "TOKEN", token, 1))
	n.joinWitness(n.first, token)
	n.onEach([]*guest{n.first, n.second}, func(*guest) string { return "sync" }) // kubeadm does not sync its files

	client := n.startClient()
	if holder := n.awaitHealth(n.plane); holder != n.first.Host {
		t.Fatalf("%s holds", holder)
	}
	client.survive("switchover", func() { n.moveTo(n.second) })
	n.awaitHealth(n.plane)
	client.survive("power cut", n.second.cutPower)
	n.second.powerOn()
	n.awaitHealth(n.plane)
	client.survive("the holder's pod is deleted", func() {
		n.first.sh("rm /etc/kubernetes/manifests/vipd.yaml")
		n.awaitOther(n.plane, n.first.Host)
	})
}
