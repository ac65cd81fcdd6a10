package azure

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

var now = time.Date(2026, 12, 23, 12, 0, 0, 0, time.UTC)

// reboot is an event as it is announced, for the machines with the given names.
func reboot(id string, vms ...string) Event {
	return Event{ID: id, Kind: "Reboot", VMs: vms, User: true, NotBefore: now.Add(15 * time.Minute)}
}

// three is what vm2 knows of three members that are well. vm1 holds.
func three() View {
	v := View{Now: now, Needed: 2}
	for _, name := range []string{"vm1", "vm2", "vm3"} {
		v.Hosts = append(v.Hosts, Host{Name: name, VM: "Prod-" + name, Self: name == "vm2", Leads: name == "vm1", Fit: true, Voter: true, Heard: true})
	}
	return v
}

// as makes the host with that name the host that decides.
func (v *View) as(name string) *Host {
	for i := range v.Hosts {
		v.Hosts[i].Self = v.Hosts[i].Name == name
	}
	return v.host(name)
}

func (v *View) host(name string) *Host {
	return &v.Hosts[slices.IndexFunc(v.Hosts, func(h Host) bool { return h.Name == name })]
}

// afterFreezeOfVM2 lets the holder decide about an event. Its only successor is back from a freeze, which Azure goes on
// listing as started for up to ten minutes.
func (v *View) afterFreezeOfVM2(e Event) {
	v.as("vm1")
	v.host("vm3").Fit = false
	v.Read = []Event{{ID: "a", Kind: "Freeze", VMs: []string{"prod-vm2"}, Started: true}, e}
}

func TestDecide(t *testing.T) {
	type want struct {
		leaves     string // the successor
		endangered bool
		turn       bool
		approves   string // ids
		says       string // what all notices have together
	}
	tests := map[string]struct {
		given func(v *View)
		want  want
	}{
		"nothing is announced": {func(*View) {}, want{}},
		"the holder is to restart": {func(v *View) {
			v.as("vm1")
			v.Read = []Event{reboot("a", "prod-vm1")}
		}, want{
			leaves:     "vm2",
			endangered: true,
			says:       "Azure restarts vm1 at 2026-12-23 12:15:00, as a user of Azure has asked; vipd approves that when vm1 has handed over",
		}},
		"a relaying host is still in the load balancer": {func(v *View) {
			v.Read, v.Undrained = []Event{reboot("a", "prod-vm2")}, true
		}, want{endangered: true, says: "when the load balancer has taken vm2 out"}},
		"only another member has read of it": {func(v *View) {
			v.as("vm1")
			v.host("vm3").Events = []Event{reboot("a", "prod-vm1")}
		}, want{leaves: "vm2", endangered: true, says: "when vm1 has handed over"}},
		"the member that has read of it is silent": {func(v *View) {
			v.as("vm1")
			v.host("vm3").Heard, v.host("vm3").Events = false, []Event{reboot("a", "prod-vm1")}
		}, want{}},
		"the best successor is to restart too": {func(v *View) {
			v.as("vm1")
			v.Read = []Event{reboot("a", "prod-vm1"), reboot("b", "prod-vm2")}
		}, want{leaves: "vm3", endangered: true, says: "when vm1 has handed over"}},
		"all are to restart": {func(v *View) {
			v.as("vm1")
			v.Read = []Event{reboot("a", "prod-vm1", "prod-vm2", "prod-vm3")}
		}, want{
			endangered: true,
			says: "Azure restarts vm1 and vm2 and vm3 at 2026-12-23 12:15:00, as a user of Azure has asked; " +
				"vm1 keeps the VIPs, since no other host can take over",
		}},
		"the address has come back": {func(v *View) {
			v.as("vm1")
			v.Read, v.HandedOver = []Event{reboot("a", "prod-vm1")}, []string{"a 2"}
		}, want{endangered: true, says: "when vm1 has handed over"}},
		"the cluster is frozen": {func(v *View) {
			v.as("vm1")
			v.Read, v.Frozen = []Event{reboot("a", "prod-vm1")}, true
		}, want{endangered: true, says: "since the cluster is frozen"}},
		"the holder's hardware has failed": {func(v *View) {
			v.as("vm1")
			v.Read = []Event{{ID: "a", Kind: "Reboot", VMs: []string{"prod-vm1"}, Started: true}}
		}, want{leaves: "vm2", endangered: true, says: "Azure restarts vm1 now"}},
		"the holder's hardware may fail in days": {func(v *View) {
			v.as("vm1")
			v.Read = []Event{{ID: "a", Kind: "Redeploy", VMs: []string{"prod-vm1"}, NotBefore: now.Add(5 * 24 * time.Hour)}}
		}, want{
			leaves:     "vm2",
			endangered: true,
			says: "Azure moves vm1 to other hardware and restarts it at 2026-12-28 12:00:00; its hardware may fail before: " +
				"redeploy it yourself",
		}},
		"the days are over, and the address has come back": {func(v *View) {
			v.as("vm1").Events = []Event{{ID: "a", Distant: true}}
			v.Read, v.HandedOver = []Event{reboot("a", "prod-vm1")}, []string{"a 1"}
		}, want{leaves: "vm2", endangered: true, says: "redeploy it yourself"}},
		"a host on bad hardware is better than one that restarts": {func(v *View) {
			v.as("vm1")
			v.host("vm3").Fit = false
			v.Read = []Event{reboot("a", "prod-vm1"), {ID: "b", VMs: []string{"prod-vm2"}, NotBefore: now.Add(24 * time.Hour)}}
		}, want{leaves: "vm2", endangered: true, says: "when vm1 has handed over"}},

		"the holder is evicted while all await a freeze": {func(v *View) {
			v.as("vm1")
			v.Read = []Event{
				{ID: "a", Kind: "Freeze", VMs: []string{"prod-vm1", "prod-vm2", "prod-vm3"}, NotBefore: now.Add(15 * time.Minute)},
				{ID: "b", Kind: "Preempt", VMs: []string{"prod-vm1"}, NotBefore: now.Add(30 * time.Second)},
				{ID: "c", Kind: "Reboot", VMs: []string{"prod-vm2"}, Started: true},
			}
		}, want{leaves: "vm3", endangered: true, says: "when vm1 has handed over"}},
		"the holder is evicted, and the past event of its standby is still listed": {func(v *View) {
			v.afterFreezeOfVM2(Event{ID: "b", Kind: "Preempt", VMs: []string{"prod-vm1"}, NotBefore: now.Add(30 * time.Second)})
		}, want{leaves: "vm2", endangered: true, says: "when vm1 has handed over"}},
		"the holder's restart can wait for the end of that event": {func(v *View) {
			v.afterFreezeOfVM2(reboot("b", "prod-vm1"))
		}, want{endangered: true, says: "vm1 keeps the VIPs until the event for vm2 is over, or its own is due"}},
		"it can wait no longer": {func(v *View) {
			v.afterFreezeOfVM2(reboot("b", "prod-vm1"))
			v.Now = now.Add(14 * time.Minute)
		}, want{leaves: "vm2", endangered: true, says: "when vm1 has handed over"}},
		"the standby is to restart as well": {func(v *View) {
			v.afterFreezeOfVM2(reboot("b", "prod-vm1", "prod-vm2"))
			v.Now = now.Add(14 * time.Minute)
		}, want{endangered: true, says: "since no other host can take over"}},
		"the past events of both are still listed": {func(v *View) {
			v.afterFreezeOfVM2(Event{ID: "b", Kind: "Reboot", VMs: []string{"prod-vm1"}, Started: true})
		}, want{endangered: true, says: "Azure restarts vm1 now"}},
		"both are evicted": {func(v *View) {
			v.afterFreezeOfVM2(Event{ID: "b", Kind: "Preempt", VMs: []string{"prod-vm1", "prod-vm2"}, NotBefore: now.Add(30 * time.Second)})
		}, want{endangered: true, says: "since no other host can take over"}},
		"the holder is evicted after many events for another host": {func(v *View) {
			v.as("vm1")
			for id := range strings.SplitSeq("abcdefgh", "") {
				v.Read = append(v.Read, reboot(id, "prod-vm2"))
			}
			v.Read = append(v.Read, Event{ID: "z", Kind: "Preempt", VMs: []string{"prod-vm1"}, NotBefore: now.Add(30 * time.Second)})
		}, want{leaves: "vm3", endangered: true, says: "when vm1 has handed over"}},

		"a silent member has read of an event for others": {func(v *View) {
			h := v.host("vm3")
			h.Heard, h.Mute = false, true
			h.Events = []Event{{ID: "a", Kind: "Freeze", VMs: []string{"prod-vm2", "prod-vm3"}, Started: true}}
		}, want{says: "Azure halts vm3 now"}},
		"a member that does not hold asks for the turn": {func(v *View) {
			v.Read = []Event{reboot("a", "prod-vm2")}
		}, want{endangered: true, turn: true, says: "vipd approves that, so it may come at any moment"}},
		"it has the turn": {func(v *View) {
			v.host("vm2").Turn = true
			v.Read = []Event{reboot("a", "prod-vm2")}
		}, want{endangered: true, turn: true, approves: "a", says: "vipd approves that, so it may come at any moment"}},
		"another member has the turn": {func(v *View) {
			v.host("vm3").Turn = true
			v.Read = []Event{reboot("a", "prod-vm2"), reboot("b", "prod-vm3")}
		}, want{endangered: true, turn: true, approves: "b", says: "vipd approves that when the event for vm3 is over"}},
		"another member restarts already": {func(v *View) {
			v.host("vm2").Turn = true
			v.Read = []Event{reboot("a", "prod-vm2"), {ID: "b", Kind: "Freeze", VMs: []string{"prod-vm3"}, Started: true}}
		}, want{endangered: true, turn: true, says: "since too few voters would remain"}},
		"another member is lost": {func(v *View) {
			v.host("vm2").Turn, v.host("vm3").Heard = true, false
			v.Read = []Event{reboot("a", "prod-vm2")}
		}, want{endangered: true, turn: true, says: "since too few voters would remain"}},
		"two members on one machine": {func(v *View) {
			v.host("vm2").Turn = true
			v.Read = []Event{reboot("a", "prod-vm2", "prod-vm3")}
		}, want{endangered: true, turn: true, says: "since several members are concerned"}},
		"another machine of the availability set is concerned too": {func(v *View) {
			v.host("vm2").Turn = true
			v.Read = []Event{reboot("a", "prod-vm2", "database")}
		}, want{endangered: true, says: "since machines outside the cluster are concerned as well"}},
		"only other machines of the availability set": {func(v *View) {
			v.Read = []Event{reboot("a", "database")}
		}, want{}},
		"a user restarts a silent host": {func(v *View) {
			v.host("vm3").Heard, v.host("vm3").Mute = false, true
			v.Read = []Event{reboot("a", "prod-vm3")}
		}, want{approves: "a", says: "vipd approves that"}},
		"the host is silent for a moment only": {func(v *View) {
			v.host("vm3").Heard = false
			v.Read = []Event{reboot("a", "prod-vm3")}
		}, want{says: "vipd approves that, so it may come at any moment"}},
		"the platform restarts a silent host": {func(v *View) {
			v.host("vm3").Heard, v.host("vm3").Mute = false, true
			e := reboot("a", "prod-vm3")
			e.User = false
			v.Read = []Event{e}
		}, want{says: "since vm3 is unreachable"}},
		"what was announced long before stays so": {func(v *View) {
			v.host("vm2").Turn = true
			v.host("vm3").Events = []Event{{ID: "a", VMs: []string{"prod-vm2"}, Distant: true}}
			v.Read = []Event{reboot("a", "prod-vm2")}
		}, want{endangered: true, says: "redeploy it yourself"}},
		"it has gone, and this host has reported it": {func(v *View) {
			v.host("vm2").Events = []Event{reboot("a", "prod-vm2")}
		}, want{}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			v := three()
			test.given(&v)
			p := Decide(v)
			got := want{endangered: p.Endangered, turn: p.Turn, approves: strings.Join(p.Approve, " ")}
			if p.HandOver != nil {
				got.leaves = p.HandOver.To
			}
			says := ""
			for _, n := range p.Notices {
				says += n.Text + "\n"
			}
			if got.says = test.want.says; !strings.Contains(says, got.says) || (says == "") != (got.says == "") {
				got.says = says
			}
			if diff := cmp.Diff(test.want, got, cmp.AllowUnexported(want{})); diff != "" {
				t.Errorf("(-want +got)\n%s", diff)
			}
		})
	}
}

func TestAMetadataServiceThatAnnouncesMuchIsCutShort(t *testing.T) {
	v := three()
	for range 1000 {
		v.Read = append(v.Read, reboot(strings.Repeat("x", len(v.Read)%80+1), "prod-vm2"))
	}
	if p := Decide(v); len(p.Report) != maxReported || len(p.Notices) != maxReported {
		t.Errorf("%d events are reported, and %d shown", len(p.Report), len(p.Notices))
	}
}
