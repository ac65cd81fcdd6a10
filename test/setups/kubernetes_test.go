//go:build kernels

package setups

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/testkit"
)

// program returns the path of a program that tools/deps has installed.
func (s *site) program(name string) string {
	path, err := exec.LookPath(name)
	s.must(err)
	return path
}

// kubernetesVersion keeps kubeadm from asking the Internet for one.
func (s *site) kubernetesVersion() string {
	return strings.TrimSpace(s.run(s.Client, "kubeadm version --output short"))
}

// startEtcd starts a member on each of the hosts, without TLS.
func (s *site) startEtcd(hosts []*lab.Host) {
	var members []string
	for _, h := range hosts {
		members = append(members, fmt.Sprintf("%s=http://%s:2380", h, h.Address))
	}
	for _, h := range hosts {
		s.start(h, "etcd", strings.Fields(fmt.Sprintf(`%s --name %s --data-dir etcd --initial-cluster %s
			--listen-peer-urls http://%[4]s:2380 --initial-advertise-peer-urls http://%[4]s:2380
			--listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379`,
			s.program("etcd"), h, strings.Join(members, ","), h.Address))...)
	}
}

// startManifest runs the command of a static pod that kubeadm has written below the host's directory. The command gets
// a PID namespace of its own, see [site.runBeside].
func (s *site) startManifest(h *lab.Host, name string) *lab.Daemon {
	text := testkit.Read(s.t, h.Dir+"/etc/kubernetes/manifests/"+name+".yaml")
	text = strings.NewReplacer("/etc/kubernetes", h.Dir+"/etc/kubernetes", "--bind-address=127.0.0.1", "--bind-address=0.0.0.0",
		"https://127.0.0.1:2379", "http://127.0.0.1:2379").Replace(text)
	var pod struct {
		Spec struct{ Containers []struct{ Command []string } }
	}
	s.must(yaml.Load([]byte(text), &pod))
	command := slices.DeleteFunc(pod.Spec.Containers[0].Command, func(flag string) bool {
		return strings.HasPrefix(flag, "--etcd-") && !strings.HasPrefix(flag, "--etcd-servers")
	})
	command[0] = s.program(name)
	// A namespace's first process cannot be killed from inside, and takes all others with it when it ends.
	launcher := []string{"unshare", "--pid", "--mount-proc", "--kill-child", "sh", "-c", `"$@"; sleep infinity`, "sh"}
	return s.start(h, name, append(launcher, command...)...)
}

// runBeside runs a command that sees only the processes of one [site.startManifest], as if the host were a machine of
// its own.
func (s *site) runBeside(h *lab.Host, pod *lab.Daemon, command string) {
	s.t.Helper()
	namespaces := fmt.Sprintf("/proc/%d/ns/", pod.PID())
	_, err := h.Run(s.t.Context(), "nsenter", "--pid="+namespaces+"pid_for_children", "--mount="+namespaces+"mnt",
		"bash", "-ec", command)
	s.must(err)
}

func (s *site) controlPlaneSteps() section {
	return s.section("recipes.md", "Test the control plane")
}

// awaitAPIServer waits for /livez, as kubeadm does. That passes before vipd's check of /readyz.
func (s *site) awaitAPIServer(h *lab.Host) {
	s.t.Helper()
	s.run(h, "timeout 120 sh -c 'until curl -sfk https://127.0.0.1:6443/livez; do sleep 0.1; done'")
}

const kubeadmFile = `apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: %s}
nodeRegistration: {name: %s, criSocket: "unix:///none"}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: %s
controlPlaneEndpoint: 10.11.12.10:6443
apiServer: {certSANs: [10.11.12.4, 10.11.12.5, 10.11.12.6]}
`

// kubeadm runs phases of `kubeadm init` with the host's directory as their root.
func (s *site) kubeadm(h *lab.Host, phases ...string) {
	s.t.Helper()
	_, err := h.WriteFile("kubeadm.yaml", fmt.Sprintf(kubeadmFile, h.Address, h, s.kubernetesVersion()), 0o644)
	s.must(err)
	for _, phase := range phases {
		s.run(h, "kubeadm --rootfs . init phase "+phase+" --config /kubeadm.yaml")
	}
}

// As with the package, vipd's cluster is formed before there is an API server.
func TestKubernetesServesThroughTheVIP(t *testing.T) {
	s := newSite(t, "10.11.12.10")
	terminals := prompts{}
	for _, h := range s.Hosts {
		_, err := h.StartImported(binary(), s.example("kubernetes/vipd.yaml"))
		s.must(err)
		terminals[h.Name] = s.terminal(h)
	}
	s.typeSession(s.formSteps().block(2), terminals)
	terminals["vm1"].awaitOutput("vipd status || true", s.section("recipes.md", "Kubernetes control plane").span("UN"))
	s.startEtcd(s.Hosts)
	servers := map[*lab.Host]*lab.Daemon{}
	startServer := func(h *lab.Host) {
		s.kubeadm(h, "certs all", "kubeconfig all", "control-plane apiserver")
		servers[h] = s.startManifest(h, "kube-apiserver")
	}

	first := s.Hosts[2] // not the holder, so the VIP must come to it while kubeadm works
	startServer(first)
	s.awaitAPIServer(first)
	s.kubeadm(first, "upload-config kubeadm", "bootstrap-token")
	s.note("kubeadm has reached the first API server through the VIP")
	for _, h := range s.Others(first) {
		s.run(h, "install -D -t etc/kubernetes/pki "+first.Dir+"/etc/kubernetes/pki/{ca,front-proxy-ca,sa}.*")
		startServer(h)
	}
	client := s.startAPIClient(testkit.Read(t, first.Dir+"/etc/kubernetes/admin.conf"), 50*time.Millisecond)

	other := func(h *lab.Host) *terminal { return s.terminal(s.Others(h)[0]) }
	move := func(what string, fault func(*lab.Host)) *lab.Host {
		old := s.terminal(first).awaitHealth()
		client.survive(what, func() {
			fault(old)
			other(old).awaitOther(old)
		})
		return old
	}
	s.awaitQuiet(terminals["vm1"], terminals["vm2"], terminals["vm3"])
	move("switchover", func(holder *lab.Host) { other(holder).transfer() })
	old := move("API server killed", func(holder *lab.Host) {
		s.runBeside(holder, servers[holder], s.controlPlaneSteps().span("pkill"))
	})
	other(old).awaitWarning("apiserver")
	servers[old].Kill() // the rest of its namespace
	s.must(servers[old].Restart())
	old = move("crash", func(holder *lab.Host) { s.must(holder.Crash()) })
	terminals[other(old).sh("vipd leader")].explain(old.Name)
	s.must(old.Reboot())
	s.must(old.Heal())
	move("switchover to the returned host", func(holder *lab.Host) { s.terminal(holder).sh("vipd transfer " + old.Name) })
}
