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

	"github.com/vipd/vipd/internal/test/lab"
	"github.com/vipd/vipd/internal/test/testkit"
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

// startManifest runs the command of a static pod that kubeadm has written below the host's directory, as a process.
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
	return s.start(h, name, command...)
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
	for _, h := range s.Hosts {
		_, err := h.StartImported(*vipd, s.example(h, "kubernetes/vipd.yaml"))
		s.must(err)
	}
	s.must(s.FormCluster(t.Context()))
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

	move := func(what string, fault func(*lab.Host)) *lab.Host {
		old := s.awaitHealth(first)
		client.survive(what, func() {
			fault(old)
			s.awaitOther(s.Others(old)[0], old)
		})
		return old
	}
	transfer := func(holder *lab.Host) {
		_, err := s.command(holder, "transfer")
		s.must(err)
	}
	s.awaitQuiet(s.Hosts)
	move("switchover", transfer)
	old := move("API server killed", func(holder *lab.Host) { servers[holder].Kill() })
	s.awaitWarning(s.Others(old)[0], "apiserver")
	s.must(servers[old].Restart())
	old = move("crash", func(holder *lab.Host) { s.must(holder.Crash()) })
	s.must(old.Reboot())
	s.must(old.Heal())
	move("switchover to the returned host", func(holder *lab.Host) {
		_, err := s.command(holder, "transfer", old.Name)
		s.must(err)
	})
}
