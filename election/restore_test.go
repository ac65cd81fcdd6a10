package election

import (
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// backUp copies the data directory of a host, and returns a function that restarts the host from that copy.
func (p *places) backUp(h *host) (restore func()) {
	backup := p.t.TempDir()
	if err := h.halt(); err != nil {
		p.t.Fatal(err)
	}
	if err := os.CopyFS(backup, os.DirFS(h.dir)); err != nil {
		p.t.Fatal(err)
	}
	h.start()
	p.moves(h, p.file[h])
	return func() {
		if err := h.halt(); err != nil {
			p.t.Fatal(err)
		}
		delete(p.bound, h)
		h.dir = backup
		h.start()
	}
}

func (p *places) moveAll(to string) {
	for _, h := range p.hosts {
		p.moves(h, to)
	}
	for _, h := range p.hosts {
		await(p.t, "the address is granted", func() bool { return p.binds(h, to) })
	}
}

func TestARestoredDiskHasNoGrants(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := formPlaces(t)
		defer haltAll(t, p.hosts)
		h := p.hosts[2]
		restore := p.backUp(h)
		p.moveAll("web")
		restore()
		p.moves(h, "")
		await(t, "the host has the log", func() bool {
			c, _ := h.node.group.Machine.State().ClaimOf(string(h.node.group.Self))
			return c.Number > 1
		})
		for range 50 {
			p.binds(h, "") // fails the test if granted
			time.Sleep(100 * time.Millisecond)
		}
		if len(h.node.Claims.Disputes()) != 1 {
			t.Error("the cluster does not report the dispute")
		}
	})
}

func TestARestoredHostIsGrantedTheAddressesOfItsFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := formPlaces(t)
		defer haltAll(t, p.hosts)
		restore := p.backUp(p.hosts[2])
		for _, to := range []string{"web", "", "web"} {
			p.moveAll(to)
		}
		restore()
		p.moveAll("web")
	})
}
