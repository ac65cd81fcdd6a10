//go:build kernels

package setups

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/manual"
	"github.com/vipd/vipd/test/testkit"
)

// nodesDetect outlasts the stalls of an emulated CPU that starts containers.
const nodesDetect = 10 * time.Second

// nodes are two guests with kubeadm, a kubelet and containerd. The images of the control plane are not at hand, so its
// programs run once, from kubeadm's manifests, on a third host. That host is also vipd's witness.
type nodes struct {
	*site
	first, second *guest
	plane         *terminal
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
	n := &nodes{site: s, first: guests[0], second: guests[1], plane: s.terminal(s.Hosts[2])}
	_, err := n.plane.StartWitness(lab.VipdConfig{Binary: binary(), Detect: nodesDetect})
	s.must(err)
	n.first.sh("echo " + certificates + " | base64 -d | tar -C / -xz")
	s.onEach(guests, func(*guest) string {
		file := s.example("kubernetes/vipd.yaml") + fmt.Sprintln("detect:", nodesDetect)
		file = strings.Replace(file, "timeout: 3s", "timeout: "+nodesDetect.String(), 1)
		return writeFile("vipd.yaml", file) +
			writeFile("/usr/local/bin/kubeadm", fmt.Sprintf(smallKubeadm, s.kubernetesVersion())) +
			"chmod +x /usr/local/bin/kubeadm; install -D -m 644 -t /etc/vipd vipd.yaml"
	})
	return n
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
		n.plane.sh("base64 -d files | tar -x; sed -i s/10.11.12.4:/10.11.12.6:/ etc/kubernetes/*.conf")
		n.startEtcd([]*lab.Host{n.plane.Host})
		n.startManifest(n.plane.Host, "kube-apiserver")
		n.awaitAPIServer(n.plane.Host)
		n.startManifest(n.plane.Host, "kube-controller-manager")
		n.startManifest(n.plane.Host, "kube-scheduler")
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

func (n *nodes) startClient() *apiClient {
	return n.startAPIClient(testkit.Read(n.t, n.plane.Dir+"/etc/kubernetes/admin.conf"), time.Second)
}

// awaitHolder waits until all is well, and checks that the guest holds the VIP.
func (n *nodes) awaitHolder(g *guest) {
	n.t.Helper()
	if holder := n.plane.awaitHealth(); holder != g.Host {
		n.t.Fatalf("%s holds, not %s", holder, g)
	}
}

// The two guests swap their roles in vipd's cluster, so the VIP is on the second when kubeadm starts on the first.
func TestKubernetesInstallsWithThePackage(t *testing.T) {
	n := newNodes(t)
	guests := []*guest{n.first, n.second}
	n.onEach(guests, func(*guest) string { return "dpkg --install vipd.deb" })
	n.startVipd(guests)
	form := strings.ReplaceAll(n.formSteps().block(2), "10.11.12.4", "10.11.12.5")
	n.typeSession(form, prompts{"vm1": n.second.terminal, "vm2": n.first.terminal, "vm3": n.plane})
	n.second.await("it has the VIP", "ip address show eth0 | grep -F 10.11.12.10/")

	n.joinSecond(n.initFirst(n.section("recipes.md", "With the package").span("kubeadm init")))
	client := n.startClient()
	n.awaitHolder(n.first)
	n.awaitQuiet(n.first.terminal, n.second.terminal)
	client.survive("switchover", n.plane.transfer)
	n.awaitHolder(n.second)
}

func (n *nodes) podSteps() section { return n.section("recipes.md", "As a static pod") }

// configure-node has loaded the image, and has written its name into the package's vipd-pod.yaml.
func TestKubernetesInstallsWithThePod(t *testing.T) {
	n := newNodes(t)
	steps := n.podSteps()
	for _, g := range []*guest{n.first, n.second} {
		g.profile = steps.block(1)
	}
	join := n.initFirst(steps.block(2))
	createToken := steps.span("vipd token create")
	shortLived := manual.Token.FindString(n.first.sh(createToken + " --ttl 1m"))
	n.joinSecond(join)
	n.joinWithExpired(shortLived)
	n.second.sh(strings.Replace(steps.block(3), "TOKEN", manual.Token.FindString(n.first.sh(createToken)), 1))
	n.plane.sh("vipd join 10.11.12.4 --token " + manual.Token.FindString(n.first.sh(createToken)))
	n.onEach([]*guest{n.first, n.second}, func(*guest) string { return "sync" }) // kubeadm does not sync its files

	client := n.startClient()
	n.awaitHolder(n.first)
	n.awaitQuiet(n.first.terminal, n.second.terminal)
	client.survive("switchover", n.first.transfer)
	n.awaitHolder(n.second)
	client.survive("power cut", n.second.cutPower)
	n.first.explain(n.second.Name)
	n.second.powerOn()
	n.awaitHolder(n.first)

	// The witness keeps its version, so the status warns from here on.
	client.survive("the standby's pod is upgraded", func() { n.upgradePod(n.second) })
	client.survive("the holder's pod is upgraded", func() {
		n.first.sh(steps.span("vipd transfer"))
		n.upgradePod(n.first)
	})
	client.survive("the holder's pod is deleted", func() {
		n.second.sh("rm /etc/kubernetes/manifests/vipd.yaml")
		n.plane.awaitOther(n.second.Host)
	})
}

// joinWithExpired runs the guide's loop on the second guest. The loop must give up, and end with the reason.
func (n *nodes) joinWithExpired(shortLived string) {
	n.t.Helper()
	n.first.awaitOutput("vipd token list", "expired")
	out := n.second.sh(strings.Replace(n.podSteps().block(3), "TOKEN", shortLived, 1))
	lines := strings.Split(out, "\n")
	last := strings.Join(lines[max(0, len(lines)-2):], "\n") // the error and its hint
	if !strings.Contains(last, "expired") {
		n.t.Fatal("the loop has not ended with the expired token:\n", out)
	}
	n.note("the join has given up: " + last)
}

// nextVersion is that of the second image, which tools/setups builds from the same source.
const nextVersion = "v99.0.0"

// upgradePod follows steps 3 and 4 of the upgrade.
func (n *nodes) upgradePod(g *guest) {
	n.t.Helper()
	steps := n.podSteps()
	g.sh("sed -i 's|image: .*|image: localhost/vipd:" + nextVersion + "|' " + steps.span("/etc/kubernetes") + "; sync")
	upgraded := regexp.MustCompile(`(?m)^` + g.Name + ` .* healthy .*` + regexp.QuoteMeta(nextVersion))
	n.eventually(g.Name+" is upgraded", func() error {
		out, err := g.try(steps.span("vipd status"))
		done := upgraded.MatchString(out) && strings.Contains(out, steps.span("next failover"))
		if err == nil && !done {
			return fmt.Errorf("its status is:\n%s", out)
		}
		return err
	})
}
