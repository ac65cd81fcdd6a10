//go:build integration && stores

package lab

import (
	"cmp"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/test/testkit"
)

// bootedRecipe is a recipe whose hosts run systemd, with vipd installed but not set up.
type bootedRecipe struct {
	*recipe
	systems map[*Host]*System
}

// boot boots all hosts with further files.
func (r *recipe) boot(files map[string]string) *bootedRecipe {
	b := &bootedRecipe{r, map[*Host]*System{}}
	files["etc/vipd/vipd.yaml"] = testkit.Read(r.t, examples+"vipd.yaml")
	files["etc/systemd/system/lab.target"] = "[Unit]\nWants=dbus.socket\n"
	for _, h := range r.Hosts {
		b.systems[h] = bootSystemd(r.t, h, vipdOf(r.t), files)
	}
	for _, h := range r.Hosts {
		b.eventually(h, "systemctl is-active lab.target && hostname "+h.Name)
	}
	r.allOK = func() {
		for _, h := range r.Hosts {
			b.eventually(h, "vipd status --check")
		}
	}
	r.examine = func(h *Host) error {
		typed, err := b.systems[h].Type(r.t.Context(), "vipd status --check >&2 && vipd doctor -o json")
		return cmp.Or(err, DoctorFindings(h, typed.Stdout))
	}
	return b
}

// shell runs a line that must succeed, and returns its output.
func (b *bootedRecipe) shell(h *Host, line string) string {
	b.t.Helper()
	r, err := b.systems[h].Type(b.t.Context(), line)
	if err != nil || r.Code != 0 {
		b.t.Fatalf("%s# %s: %v, exit code %d\n%s%s\n%s", h, line, err, r.Code, r.Stdout, r.Stderr, b.systems[h].Read("out/log"))
	}
	return r.Stdout + r.Stderr
}

// eventually repeats a line until it succeeds.
func (b *bootedRecipe) eventually(h *Host, line string) {
	b.t.Helper()
	for end := time.Now().Add(long); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		if r, err := b.systems[h].Type(b.t.Context(), line); err == nil && r.Code == 0 {
			return
		}
	}
	b.shell(h, line)
}

func TestRecipeNginx(t *testing.T) {
	r := newRecipe(t, "nginx", "10.11.12.20", map[string]string{"nginx": "nginx"}).boot(map[string]string{
		"etc/nginx/conf.d/site.conf": testkit.Read(t, examples+"nginx-site.conf"),
	})
	first := r.Hosts[0]
	for _, h := range r.Hosts {
		r.shell(h, "rm /etc/nginx/sites-enabled/default") // beside its wildcard, nginx would not bind the VIP
	}
	join := regexp.MustCompile(`vipd join .*`).FindString(r.shell(first, "vipd init --vip 10.11.12.20 --service nginx"))
	for _, h := range r.Others(first) {
		r.shell(h, join)
	}
	r.must(r.SkipBalancer())
	r.startHTTPClient("10.11.12.20", "")

	holder := r.settle()
	r.wantQuiet()
	if sockets := r.shell(holder, "ss -Hltn sport :80"); !strings.Contains(sockets, "10.11.12.20:80") {
		t.Errorf("nginx does not listen on the VIP:\n%s", sockets)
	}
	standby := r.Others(holder)[0]
	r.shell(standby, "! systemctl is-active nginx && ! nginx -t")
	r.run(standby, "sysctl", "net.ipv4.ip_nonlocal_bind=1")
	r.shell(standby, "nginx -t")
	r.run(standby, "sysctl", "net.ipv4.ip_nonlocal_bind=0")
	for _, line := range []string{"systemctl reload nginx", "systemctl restart nginx"} {
		if r.shell(holder, line); r.settle() != holder {
			t.Errorf("%s has moved the VIP", line)
		}
	}

	r.measure("vipd transfer", func(holder *Host) { r.shell(holder, "vipd transfer") })
	old, _ := r.measure("nginx killed", func(holder *Host) { r.shell(holder, "systemctl kill --signal KILL nginx") })
	for _, h := range r.Hosts {
		r.eventually(h, "vipd status --check | grep 'WARNING.*nginx' && vipd doctor | grep nginx")
	}
	r.shell(old, "vipd resume")
	r.measure("host crashed", r.crash)
}
