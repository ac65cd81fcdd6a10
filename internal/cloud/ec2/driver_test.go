package ec2

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/internal/cloud"
	"github.com/vipd/vipd/internal/hint"
)

// api is EC2 and its metadata service. The requests and answers follow
// https://docs.aws.amazon.com/AWSEC2/latest/APIReference/, version 2016-11-15.
type api struct {
	mu      sync.Mutex
	answers map[string]string // by action or path; "STATUS CODE" for an error
	writes  []string
	calls   int
}

func (a *api) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if r.URL.Path == "/latest/api/token" {
		w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "300")
		fmt.Fprint(w, "token")
		return
	}
	if path, ok := strings.CutPrefix(r.URL.Path, "/latest/meta-data/"); ok {
		if a.answers[path] == "" {
			w.WriteHeader(http.StatusNotFound)
		}
		fmt.Fprint(w, a.answers[path])
		return
	}
	_ = r.ParseForm()
	action := r.PostForm.Get("Action")
	if a.calls++; !strings.HasPrefix(action, "Describe") {
		r.PostForm.Del("ClientToken")
		a.writes = append(a.writes, r.PostForm.Encode())
	}
	status, code := 0, ""
	if n, _ := fmt.Sscanf(a.answers[action], "%d %s", &status, &code); n == 2 {
		w.WriteHeader(status)
		fmt.Fprintf(w, "<Response><Errors><Error><Code>%s</Code><Message>%s</Message></Error></Errors></Response>", code, r.Header.Get("X-Amz-Security-Token"))
		return
	}
	fmt.Fprintf(w, "<%[1]sResponse>%s</%[1]sResponse>", action, a.answers[action])
}

// open returns a driver that finds everything through the environment and the metadata service.
func open(t *testing.T, settings cloud.AWS, answers map[string]string, vips ...string) (cloud.Driver, *api) {
	a := &api{answers: answers}
	answers["placement/region"], answers["mac"], answers["network/interfaces/macs/02:00/interface-id"] = "eu-central-1", "02:00", "eni-1"
	server := httptest.NewServer(a)
	t.Cleanup(server.Close)
	for _, v := range os.Environ() {
		if name, _, _ := strings.Cut(v, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	for name, value := range map[string]string{
		"AWS_ENDPOINT_URL": server.URL, "AWS_EC2_METADATA_SERVICE_ENDPOINT": server.URL, "AWS_MAX_ATTEMPTS": "5",
		"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "m4rker-key", "AWS_SESSION_TOKEN": "m4rker-token",
	} {
		t.Setenv(name, value)
	}
	target := cloud.Target{AWS: &settings, Interface: "lo"}
	for _, vip := range vips {
		target.Addresses = append(target.Addresses, netip.MustParseAddr(vip))
	}
	return Open(target), a
}

// claim reads and writes, compares the requests, and returns the errors of the writes.
func claim(t *testing.T, d cloud.Driver, a *api, want ...string) (failures error) {
	t.Helper()
	a.writes = nil
	writes, err := d.Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, write := range writes {
		failures = errors.Join(failures, write(t.Context()))
	}
	for i := range want {
		want[i] += "&Version=2016-11-15"
	}
	if diff := cmp.Diff(want, a.writes); diff != "" {
		t.Error(diff)
	}
	return failures
}

func interfaceWith(ips ...string) string {
	return "<networkInterfaceSet><item><sourceDestCheck>true</sourceDestCheck><privateIpAddressesSet><item><privateIpAddress>" +
		strings.Join(ips, "</privateIpAddress></item><item><privateIpAddress>") + "</privateIpAddress></item></privateIpAddressesSet></item></networkInterfaceSet>"
}

func TestSecondaryIPsAreReassignedAndConfirmedInTheMetadata(t *testing.T) {
	const assign = "Action=AssignPrivateIpAddresses&AllowReassignment=true&NetworkInterfaceId=eni-1&PrivateIpAddress.1="
	const local = "network/interfaces/macs/02:00/local-ipv4s"
	d, a := open(t, cloud.AWS{}, map[string]string{"DescribeNetworkInterfaces": interfaceWith("10.0.1.4"), local: "10.0.1.4"}, "10.0.1.100", "10.0.1.101")
	err := claim(t, d, a, assign+"10.0.1.100", assign+"10.0.1.101")
	a.answers["DescribeNetworkInterfaces"], a.answers[local] = interfaceWith("10.0.1.4", "10.0.1.100", "10.0.1.101"), "10.0.1.4\n10.0.1.100"
	err = errors.Join(err, claim(t, d, a, assign+"10.0.1.101"))
	a.answers[local] += "\n10.0.1.101"
	if err = errors.Join(err, claim(t, d, a), d.Verify(t.Context())); err != nil || len(a.writes) > 0 {
		t.Errorf("%v; a standby has sent %q", err, a.writes)
	}
}

func TestClaimsWithoutAReadLeaveOutTheElasticIP(t *testing.T) {
	const throttled = "503 RequestLimitExceeded"
	for want, settings := range map[string]cloud.AWS{
		"[Action=AssignPrivateIpAddresses&AllowReassignment=true&NetworkInterfaceId=eni-1&PrivateIpAddress.1=10.9.0.1&Version=2016-11-15]": {},
		"[Action=ReplaceRoute&DestinationCidrBlock=10.9.0.1%2F32&NetworkInterfaceId=eni-1&RouteTableId=rtb-1&Version=2016-11-15]": {
			RouteTables: []string{"rtb-1"}, ElasticIP: "eipalloc-1",
		},
	} {
		d, a := open(t, settings, map[string]string{"DescribeNetworkInterfaces": throttled, "DescribeRouteTables": throttled}, "10.9.0.1")
		blind := d.(cloud.BlindDriver)
		if writes := blind.Claims(); len(writes) > 0 {
			t.Errorf("%d writes before the interface is known", len(writes))
		}
		_, err := d.Read(t.Context())
		for _, write := range blind.Claims() {
			err = errors.Join(err, write(t.Context()))
		}
		if got := fmt.Sprint(a.writes); got != want || !errors.Is(err, cloud.ErrThrottled) {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	}
}

const routeTable = `<routeTableSet><item><routeTableId>rtb-2</routeTableId><routeSet>
<item><destinationCidrBlock>10.9.0.1/32</destinationCidrBlock><networkInterfaceId>eni-1</networkInterfaceId></item>
<item><destinationIpv6CidrBlock>fd00::1/128</destinationIpv6CidrBlock><networkInterfaceId>eni-2</networkInterfaceId></item>
</routeSet></item></routeTableSet>`

func TestRoutesAreReplacedOrCreatedDespiteAMissingTable(t *testing.T) {
	d, a := open(t, cloud.AWS{RouteTables: []string{"rtb-1", "rtb-2"}}, map[string]string{"DescribeRouteTables": routeTable}, "10.9.0.1", "10.9.0.2", "fd00::1")
	err := claim(t, d, a,
		"Action=CreateRoute&DestinationCidrBlock=10.9.0.2%2F32&NetworkInterfaceId=eni-1&RouteTableId=rtb-2",
		"Action=ReplaceRoute&DestinationIpv6CidrBlock=fd00%3A%3A1%2F128&NetworkInterfaceId=eni-1&RouteTableId=rtb-2")
	if !errors.Is(err, cloud.ErrRefused) || !strings.Contains(err.Error(), "rtb-1") {
		t.Error(err)
	}
}

func TestARouteThatAStaleReadHasMissedIsReplaced(t *testing.T) {
	answers := map[string]string{"DescribeRouteTables": routeTable, "CreateRoute": "400 RouteAlreadyExists"}
	d, a := open(t, cloud.AWS{RouteTables: []string{"rtb-2"}}, answers, "10.9.0.2")
	const route = "&DestinationCidrBlock=10.9.0.2%2F32&NetworkInterfaceId=eni-1&RouteTableId=rtb-2"
	if err := claim(t, d, a, "Action=CreateRoute"+route, "Action=ReplaceRoute"+route); err != nil {
		t.Error(err)
	}
}

func TestVerifyMakesOnlyDryRuns(t *testing.T) {
	d, a := open(t, cloud.AWS{RouteTables: []string{"rtb-2"}, ElasticIP: "eipalloc-1"}, map[string]string{
		"DescribeNetworkInterfaces": interfaceWith("10.0.1.4"), "DescribeRouteTables": routeTable,
		"ReplaceRoute": "412 DryRunOperation", "AssociateAddress": "403 UnauthorizedOperation",
	}, "10.9.0.1")
	if text := hint.Text(d.Verify(t.Context())); !strings.Contains(text, "allow ec2:AssociateAddress") {
		t.Error(text)
	}
	a.answers["AssociateAddress"] = "412 DryRunOperation"
	if text := hint.Text(d.Verify(t.Context())); !strings.Contains(text, "--no-source-dest-check") {
		t.Error(text)
	}
	for _, request := range a.writes {
		if !strings.Contains(request, "DryRun=true") || strings.Contains(request, "10.9.0.1") {
			t.Error(request)
		}
	}
}

func TestErrorsAreClassifiedAndNeitherRetriedNorQuoted(t *testing.T) {
	for answer, want := range map[string]error{
		"503 RequestLimitExceeded": cloud.ErrThrottled, "403 UnauthorizedOperation": cloud.ErrRefused, "401 AuthFailure": cloud.ErrRefused,
		"400 m4rker-code": cloud.ErrRefused, "500 InternalError": nil,
	} {
		d, a := open(t, cloud.AWS{ElasticIP: "eipalloc-1"}, map[string]string{"DescribeAddresses": answer})
		_, err := d.Read(t.Context())
		if err == nil || a.calls != 1 || strings.Contains(hint.Text(err), "m4rker") ||
			errors.Is(err, cloud.ErrRefused) != errors.Is(want, cloud.ErrRefused) || errors.Is(err, cloud.ErrThrottled) != errors.Is(want, cloud.ErrThrottled) {
			t.Errorf("%s: %v after %d calls", answer, err, a.calls)
		}
	}
}
