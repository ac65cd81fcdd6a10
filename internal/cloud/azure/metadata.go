package azure

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"
)

// The Instance Metadata Service has the same address on every virtual machine,
// and is only reachable from the machine itself.
const (
	service     = "http://169.254.169.254/metadata/"
	nameURL     = service + "instance/compute/name?api-version=2021-02-01&format=text"
	eventsURL   = service + "scheduledevents?api-version=2020-07-01"
	maxResponse = 256 << 10 // bytes
	maxHeaders  = 16 << 10  // bytes
)

// Metadata is a client for Azure's Instance Metadata Service. It uses no proxy
// and follows no redirects. Its methods block until the response arrives or ctx
// is done, and are safe for concurrent use.
type Metadata struct{ transport *http.Transport }

// NewMetadata returns a client with a connect timeout of 2 s.
func NewMetadata() *Metadata {
	return newMetadata((&net.Dialer{Timeout: 2 * time.Second}).DialContext)
}

func newMetadata(dial func(ctx context.Context, network, address string) (net.Conn, error)) *Metadata {
	return &Metadata{&http.Transport{
		DialContext: dial, DisableCompression: true, MaxResponseHeaderBytes: maxHeaders, IdleConnTimeout: 10 * time.Second,
	}}
}

// VM returns the name of this virtual machine, which events use. The host name may differ.
func (m *Metadata) VM(ctx context.Context) (string, error) {
	answer, err := m.do(ctx, http.MethodGet, nameURL, nil)
	if err != nil {
		return "", err
	}
	name := strings.TrimSpace(string(answer))
	if !isWord(name) {
		return "", fmt.Errorf("%.100q is not the name of a virtual machine", name)
	}
	return name, nil
}

// Events returns the events that interrupt virtual machines. All machines in an
// availability set or placement group see each other's events. The very first
// call enables Scheduled Events and may take two minutes.
func (m *Metadata) Events(ctx context.Context) ([]Event, error) {
	answer, err := m.do(ctx, http.MethodGet, eventsURL, nil)
	if err != nil {
		return nil, err
	}
	return parse(answer)
}

// Approve lets Azure start an event early, for all machines that it names. It
// is idempotent.
func (m *Metadata) Approve(ctx context.Context, id string) error {
	type start struct {
		EventID string `json:"EventId"`
	}
	body, err := json.Marshal(struct{ StartRequests []start }{[]start{{id}}})
	if err != nil {
		return err
	}
	_, err = m.do(ctx, http.MethodPost, eventsURL, body)
	return err
}

// do sends a request and returns the body of a 200 response.
func (m *Metadata) do(ctx context.Context, method, url string, body []byte) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Metadata", "true")
	response, err := m.transport.RoundTrip(request) // http.Client would follow redirects
	if err != nil {
		return nil, fmt.Errorf("ask the metadata service: %w", err)
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(response.Body, maxResponse+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("read the answer of the metadata service: %w", err)
	case response.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("the metadata service answers with status %d", response.StatusCode)
	case len(answer) > maxResponse:
		return nil, fmt.Errorf("the answer of the metadata service is longer than %d bytes", maxResponse)
	}
	return answer, nil
}
