//go:build integration && stores

package lab

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/cloud"
	"github.com/vipd/vipd/test/testkit"
)

// The emulators run on the lab's balancer. No namespace of a lab has a route out.

// cloudRecipe returns a lab for `make verify STAGES=clouds`, which installs the programs.
func cloudRecipe(t *testing.T, name string, programs ...string) *recipe {
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			t.Fatalf("%v; `make verify STAGES=clouds` installs it", err)
		}
	}
	return newRecipe(t, name, "10.99.0.1", nil)
}

// startWith forms a cluster whose hosts have further settings.
func (r *recipe) startWith(environment []string, settings func(*Host) string) {
	for _, h := range r.Hosts {
		r.starts(r.t, h, func() (*Daemon, error) {
			return h.StartVipd(VipdConfig{Binary: vipdOf(r.t), Environment: environment, More: settings(h)})
		})
	}
	r.must(r.FormCluster(r.t.Context()))
}

// awaitAPI waits until a server on the balancer answers.
func (r *recipe) awaitAPI(url string) {
	r.must(WaitFor(3*time.Minute, func() (bool, error) {
		_, err := r.Balancer.Run(r.t.Context(), "curl", "--silent", "--fail", url)
		return err == nil, nil
	}))
}

// follows checks that the address follows a switchover, a theft and a crash. owner returns the host at which it points.
func (r *recipe) follows(owner func() *Host, steal func(by *Host)) {
	t := r.t
	next := r.Others(r.settleAt(owner))[0]
	if result, err := next.Vipd(t.Context(), "transfer", next.Name); err != nil || result.Code != 0 || owner() != next { // may take minutes on a busy machine
		t.Fatalf("after the transfer to %s the address points at %s: %+v, %v", next, owner(), result, err)
	}
	time.Sleep(cloud.SettleTime) // until then a theft looks like a stale read
	steal(r.Others(next)[0])
	r.awaitOwner(owner, next)
	r.everyPluginSays(t, 1, "has taken it back")
	if events := r.types(t, next, 0, "events", "-o", "json"); strings.Count(events, "cloud_address_stolen") == 0 {
		t.Errorf("the events:\n%s", events)
	}
	r.crash(next)
	heir := awaitVIP(t, r.Others(next), r.Floating)
	r.awaitOwner(owner, heir)
}

// awaitOwner waits until the address points at h. It asks seldom, since the emulators are slow.
func (r *recipe) awaitOwner(owner func() *Host, h *Host) {
	r.t.Helper()
	r.must(WaitFor(3*time.Minute, func() (bool, error) { time.Sleep(time.Second); return owner() == h, nil }))
}

// settleAt waits until the standbys have verified their access, and returns the holder.
func (r *recipe) settleAt(owner func() *Host) *Host {
	r.allOK()
	testkit.Eventually(r.t, "a failover would work", func() bool {
		s, err := r.Hosts[0].Status(r.t.Context())
		return err == nil && s.Failover != nil && s.Failover.State == "ready"
	})
	holder := awaitVIP(r.t, r.Hosts, r.Floating)
	if owner() != holder {
		r.t.Fatalf("%s holds, and the address points at %s", holder, owner())
	}
	return holder
}

const motoURL = "http://10.11.12.2:5000"

// ec2 sends a request to moto, and returns the first element of the answer with that name.
func (r *recipe) ec2(element, request string) string {
	r.t.Helper()
	out := r.run(r.Balancer, "curl", "--silent", "--show-error", "--fail-with-body", "--aws-sigv4", "aws:amz:us-east-1:ec2", "--user", "id:key",
		"--data", "Version=2016-11-15&Action="+request, motoURL)
	if found := regexp.MustCompile("<" + element + ">([^<]+)").FindStringSubmatch(out); found != nil {
		return found[1]
	}
	return ""
}

func TestCloudsAWS(t *testing.T) {
	for _, kind := range []string{"route", "Elastic IP"} {
		t.Run(kind, func(t *testing.T) {
			r := cloudRecipe(t, "aws", "moto_server", "curl")
			r.start(r.Balancer, "moto", "moto_server", "--host", "10.11.12.2", "--port", "5000")
			r.awaitAPI(motoURL)
			vpc := r.ec2("vpcId", "CreateVpc&CidrBlock=10.11.0.0/16")
			subnet, table := r.ec2("subnetId", "CreateSubnet&CidrBlock=10.11.12.0/24&VpcId="+vpc), r.ec2("routeTableId", "CreateRouteTable&VpcId="+vpc)
			interfaces, hosts := make(map[*Host]string), make(map[string]*Host)
			for _, h := range r.Hosts {
				eni := r.ec2("networkInterfaceId", fmt.Sprintf("CreateNetworkInterface&SubnetId=%s&PrivateIpAddress=%s", subnet, h.Address))
				r.ec2("return", "ModifyNetworkInterfaceAttribute&SourceDestCheck.Value=false&NetworkInterfaceId="+eni)
				interfaces[h], hosts[eni] = eni, h
			}
			setting, read := "route_tables: ["+table+"]", "DescribeRouteTables&RouteTableId.1="+table
			write := "ReplaceRoute&DestinationCidrBlock=10.99.0.1/32&RouteTableId=" + table
			if kind == "Elastic IP" {
				id := r.ec2("allocationId", "AllocateAddress&Domain=vpc")
				setting, read, write = "elastic_ip: "+id, "DescribeAddresses&AllocationId.1="+id, "AssociateAddress&AllowReassociation=true&AllocationId="+id
			}
			environment := []string{
				"AWS_ENDPOINT_URL=" + motoURL, "AWS_REGION=us-east-1", "AWS_ACCESS_KEY_ID=id",
				"AWS_SECRET_ACCESS_KEY=key", "AWS_EC2_METADATA_DISABLED=true",
			}
			r.startWith(environment, func(h *Host) string {
				return fmt.Sprintf("cloud: {aws: {%s, network_interface: %s}, interval: 2s}", setting, interfaces[h])
			})
			r.follows(func() *Host { return hosts[r.ec2("networkInterfaceId", read)] }, func(by *Host) { r.ec2("return", write+"&NetworkInterfaceId="+interfaces[by]) })
		})
	}
}

const neutronURL = "http://10.11.12.2:9696"

// neutron sends a request to Neutron, and returns a field of the resource in the answer.
func (r *recipe) neutron(field, method, path, body string) string {
	r.t.Helper()
	out := r.run(r.Balancer, "curl", "--silent", "--show-error", "--fail-with-body", "--request", method,
		"--header", "Content-Type: application/json", "--data", body, neutronURL+"/v2.0/"+path)
	var resources map[string]json.RawMessage
	var fields map[string]json.RawMessage
	r.must(json.Unmarshal([]byte(out), &resources))
	for _, resource := range resources {
		_ = json.Unmarshal(resource, &fields) // the answer of an action has no resource
	}
	return strings.Trim(string(fields[field]), `"`)
}

func TestCloudsOpenStack(t *testing.T) {
	r := cloudRecipe(t, "", "openstack", "curl")
	server, err := filepath.Abs("testdata/serve_neutron.py")
	r.must(err)
	r.start(r.Balancer, "neutron", "/usr/bin/python3", "-B", server, r.Balancer.Dir, "10.11.12.2", "9696")
	r.awaitAPI(neutronURL + "/v2.0/networks")
	create := func(kind, fields string, args ...any) string {
		return r.neutron("id", "POST", kind+"s", fmt.Sprintf(`{%q: {"project_id": "p", %s}}`, kind, fmt.Sprintf(fields, args...)))
	}
	public, private := create("network", `"router:external": true`), create("network", `"name": "private"`)
	create("subnet", `"network_id": %q, "ip_version": 4, "cidr": "192.0.2.0/24"`, public)
	subnet := create("subnet", `"network_id": %q, "ip_version": 4, "cidr": "10.11.12.0/24"`, private)
	router := create("router", `"external_gateway_info": {"network_id": %q}`, public)
	r.neutron("", "PUT", "routers/"+router+"/add_router_interface", fmt.Sprintf(`{"subnet_id": %q}`, subnet))
	floating := create("floatingip", `"floating_network_id": %q`, public)
	ports, hosts := make(map[*Host]string), make(map[string]*Host)
	for _, h := range r.Hosts {
		ports[h] = create("port", `"network_id": %q`, private)
		hosts[ports[h]] = h
	}
	r.startWith(nil, func(h *Host) string {
		clouds, err := h.WriteFile("clouds.yaml",
			"clouds: {lab: {auth_type: none, auth: {endpoint: '"+neutronURL+"'}, network_endpoint_override: '"+neutronURL+"'}}",
			0o600)
		r.must(err)
		script, err := h.WriteFile("cloud.sh", testkit.Read(t, examples+"cloud-openstack.sh"), 0o755)
		r.must(err)
		command := fmt.Sprintf("/usr/bin/env HOME=%s OS_CLIENT_CONFIG_FILE=%s %s lab %s %s", h.Dir, clouds, script, floating, ports[h])
		return "cloud: {script: " + command + ", timeout: 8m}\nmay_differ: [cloud.script.arguments]"
	})
	path := "floatingips/" + floating
	r.follows(func() *Host { return hosts[r.neutron("port_id", "GET", path, "")] }, func(by *Host) {
		r.neutron("id", "PUT", path, fmt.Sprintf(`{"floatingip": {"port_id": %q}}`, ports[by]))
	})
}

// The client's route follows a provider that needs 2 s for a move. docs/clouds.md says what the relay changes.
func TestCloudsRelayHidesTheDelay(t *testing.T) {
	const delay = 2 * time.Second
	for _, relay := range []string{"false", "true"} {
		t.Run("relay "+relay, func(t *testing.T) {
			r := cloudRecipe(t, "cloud, relay "+relay)
			p := fileProvider{r.Dir}
			for _, h := range r.Hosts {
				r.serveHTTP(h, ":80")
			}
			routed := make(chan struct{})
			t.Cleanup(func() { <-routed })
			go func() {
				defer close(routed)
				for last := ""; t.Context().Err() == nil; time.Sleep(5 * time.Millisecond) {
					if h := r.Host(p.owner()); h != nil && h.Name != last && r.Client.IP(fmt.Sprintf("route replace %s/32 via %s", r.Floating, h.Address)) == nil {
						last = h.Name
					}
				}
			}()
			r.startWith(nil, func(h *Host) string { return p.settings(t, h, fmt.Sprint(delay.Seconds())) + "\nrelay: " + relay })
			r.startHTTPClient(netip.AddrPortFrom(r.Floating, 80).String(), "")
			var outages []time.Duration
			for range 5 {
				r.measure("switchover", r.transfer)
				outages = append(outages, r.outage)
			}
			slices.Sort(outages) // the median, since a stall of the machine looks like an outage
			if hidden := outages[len(outages)/2] < delay/2; hidden != (relay == "true") {
				t.Errorf("the provider needs %v, and with relay: %s the client has lost %v in the switchovers", delay, relay, outages)
			}
			r.measure("crash", r.crash)
		})
	}
}
