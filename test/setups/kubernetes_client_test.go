//go:build kernels

package setups

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/vipd/vipd/test/lab"
)

const configMaps = "https://10.11.12.10:6443/api/v1/namespaces/default/configmaps"

// apiClient creates ConfigMaps through the VIP, and watches them as a controller does: after a broken connection, it
// resumes at the last version that it has seen.
type apiClient struct {
	*site
	http    http.Client
	version string
	seen    sync.Map // the names from the watch
}

// startAPIClient starts a client with the credentials and the CA of a kubeconfig. It pauses after each write.
func (s *site) startAPIClient(kubeconfig string, pause time.Duration) *apiClient {
	field := func(name string) []byte {
		data, err := base64.StdEncoding.DecodeString(regexp.MustCompile(name + `-data: (\S+)`).FindStringSubmatch(kubeconfig)[1])
		s.must(err)
		return data
	}
	certificate, err := tls.X509KeyPair(field("client-certificate"), field("client-key"))
	s.must(err)
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(field("certificate-authority"))
	dialer := net.Dialer{Timeout: 500 * time.Millisecond, KeepAlive: time.Second} // a crashed host closes no watch
	c := &apiClient{site: s, version: "0"}
	c.http.Transport = &http.Transport{
		TLSClientConfig: &tls.Config{Certificates: []tls.Certificate{certificate}, RootCAs: authorities},
		DialContext: func(ctx context.Context, network, address string) (conn net.Conn, err error) {
			err = s.Client.Within(func() (err error) { conn, err = dialer.DialContext(ctx, network, address); return err })
			return conn, err
		},
	}
	var watching sync.WaitGroup
	s.t.Cleanup(watching.Wait)
	watching.Go(func() {
		for ctx := s.t.Context(); ctx.Err() == nil; lab.Pause(ctx, 100*time.Millisecond) {
			c.watch(ctx)
		}
	})
	s.startWriter(pause, c.create)
	return c
}

func (c *apiClient) send(ctx context.Context, method, query, body string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, configMaps+query, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	return c.http.Do(request)
}

func (c *apiClient) create(ctx context.Context, number int) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	response, err := c.send(ctx, http.MethodPost, "", fmt.Sprintf(`{"metadata": {"name": "write-%d"}}`, number))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusCreated {
		return fmt.Errorf("%s: %s", response.Status, body)
	}
	return err
}

// watch notes events until the connection breaks.
func (c *apiClient) watch(ctx context.Context) {
	response, err := c.send(ctx, http.MethodGet, "?watch=true&resourceVersion="+c.version, "")
	if err != nil {
		return
	}
	defer response.Body.Close()
	for events := json.NewDecoder(response.Body); ; {
		var event struct {
			Type   string
			Object struct {
				Metadata struct{ Name, ResourceVersion string }
			}
		}
		if events.Decode(&event) != nil || event.Type != "ADDED" {
			return
		}
		c.seen.Store(event.Object.Metadata.Name, true)
		c.version = event.Object.Metadata.ResourceVersion
	}
}

// survive measures a fault. Then it waits until the guide's request succeeds, and until the watch has delivered each
// acknowledged write.
func (c *apiClient) survive(what string, fault func()) {
	c.t.Helper()
	c.measure(what, fault)
	c.terminal(c.Client).await("the API server is ready", c.controlPlaneSteps().span("curl")+" 2>/dev/null | grep -x ok")
	acks := c.acknowledged()
	c.eventually("the watch catches up after "+what, func() error {
		for _, a := range acks {
			if _, seen := c.seen.Load(fmt.Sprint("write-", a.number)); !seen {
				return fmt.Errorf("it lacks write %d", a.number)
			}
		}
		return nil
	})
	c.note(fmt.Sprintf("the watch has all %d acknowledged writes", len(acks)))
}
