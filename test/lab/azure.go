package lab

import (
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
)

// The models of Azure's services run on the balancer. A host needs a route to the first, and must resolve the second.
const (
	MetadataAddress = "169.254.169.254"
	BlobHost        = "vipd.example.com"
)

const identityToken = "lab"

// MetadataService is the metadata service of Azure. All hosts get the same events, as in an
// availability set.
type MetadataService struct {
	mu       sync.Mutex
	event    string         // an event as JSON; empty: there is none
	asked    map[string]int // how often each virtual machine has asked for events
	dead     string         // the virtual machine that gets no answer
	approved string         // the bodies of all approvals
}

// StartMetadataService runs one until the end of the lab. The virtual machine of vm1 is prod-vm1.
func (l *Lab) StartMetadataService() (*MetadataService, error) {
	if err := l.Balancer.IP("addr add " + MetadataAddress + "/32 dev eth0"); err != nil {
		return nil, err
	}
	names := make(map[string]string)
	for _, h := range l.Hosts {
		names[h.Address.String()] = "prod-" + h.Name
	}
	m := &MetadataService{asked: make(map[string]int)}
	server, err := l.newModel(MetadataAddress+":80", func(w http.ResponseWriter, r *http.Request) {
		from, _, _ := net.SplitHostPort(r.RemoteAddr)
		m.answer(w, r, names[from])
	})
	if err != nil {
		return nil, err
	}
	server.Start()
	return m, nil
}

func (m *MetadataService) answer(w http.ResponseWriter, r *http.Request, vm string) {
	body, _ := io.ReadAll(r.Body)
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case r.Header.Get("Metadata") != "true":
		w.WriteHeader(http.StatusBadRequest)
	case m.dead == vm:
		w.WriteHeader(http.StatusInternalServerError)
	case r.URL.Path == "/metadata/instance/compute/name":
		fmt.Fprint(w, vm)
	case r.URL.Path == "/metadata/identity/oauth2/token":
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token": %q, "expires_in": "86400", "token_type": "Bearer"}`, identityToken)
	case r.Method == http.MethodPost:
		m.approved += string(body)
	default:
		m.asked[vm]++
		fmt.Fprintf(w, `{"DocumentIncarnation": 1, "Events": [%s]}`, m.event)
	}
}

// StartBlobService runs a [Store] behind TLS that admits only the managed identity. It returns the certificate.
func (l *Lab) StartBlobService() (string, error) {
	store, err := l.StartStore(0)
	if err != nil {
		return "", err
	}
	server, err := l.newModel(balancerAddress.String()+":443", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer "+identityToken {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		store.ServeHTTP(w, r)
	})
	if err != nil {
		return "", err
	}
	server.StartTLS()
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})), nil
}

func (l *Lab) newModel(address string, handler http.HandlerFunc) (*httptest.Server, error) {
	server := &httptest.Server{Config: &http.Server{Handler: handler}}
	err := l.Balancer.ns.within(func() (err error) {
		server.Listener, err = net.Listen("tcp", address)
		return err
	})
	if err != nil {
		return nil, err
	}
	l.onClose(func() { _ = server.Config.Close() })
	return server, nil
}
