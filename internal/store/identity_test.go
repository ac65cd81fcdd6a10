package store_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	awsconfig "github.com/aws/aws-sdk-go-v2/config"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/store"
	"github.com/vipd/vipd/internal/store/storetest"
	"github.com/vipd/vipd/test/tier"
)

// TestMain removes what would send the libraries of the clouds elsewhere than to a mock.
func TestMain(m *testing.M) {
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		for _, prefix := range []string{"AWS_", "AZURE_", "IDENTITY_", "IMDS_", "MSI_", "HTTP_PROXY", "HTTPS_PROXY"} {
			if strings.HasPrefix(strings.ToUpper(name), prefix) {
				os.Unsetenv(name)
			}
		}
	}
	m.Run()
}

// machine is the metadata service of a virtual machine in both clouds. Its keys are numbered.
type machine struct {
	lifetime time.Duration
	given    atomic.Int32
}

func (m *machine) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key, until := fmt.Sprint("key", m.given.Load()+1), time.Now().Add(m.lifetime)
	switch {
	case r.URL.Path == "/metadata/identity/oauth2/token" && r.Header.Get("Metadata") == "true" &&
		r.URL.Query().Get("resource") == "https://storage.azure.com" && r.URL.Query().Get("api-version") == "2018-02-01":
		m.given.Add(1)
		_ = json.NewEncoder(w).Encode(map[string]string{
			"access_token": key + r.URL.Query().Get("client_id"), "expires_on": fmt.Sprint(until.Unix()), "token_type": "Bearer",
		})
	case r.URL.Path == "/latest/api/token" && r.Method == http.MethodPut && r.Header.Get("X-Aws-Ec2-Metadata-Token-Ttl-Seconds") != "":
		w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "300")
		fmt.Fprint(w, "session")
	case r.Header.Get("X-Aws-Ec2-Metadata-Token") != "session":
		http.Error(w, "", http.StatusUnauthorized)
	case r.URL.Path == "/latest/meta-data/iam/security-credentials/":
		fmt.Fprint(w, "role\n")
	case r.URL.Path == "/latest/meta-data/iam/security-credentials/role":
		m.given.Add(1)
		_ = json.NewEncoder(w).Encode(map[string]string{
			"Code": "Success", "AccessKeyId": key, "SecretAccessKey": "secret", "Token": "token", "Expiration": until.UTC().Format(time.RFC3339),
		})
	default:
		http.NotFound(w, r)
	}
}

func (m *machine) start(t *testing.T) string {
	t.Helper()
	server := httptest.NewServer(m)
	t.Cleanup(server.Close)
	return server.URL
}

func azureAccepts(authorization string) func(*http.Request, []byte) string {
	return func(r *http.Request, _ []byte) string {
		if r.Header.Get("Authorization") != authorization || r.Header.Get("X-Ms-Version") == "" ||
			r.Method == http.MethodPut && r.Header.Get("X-Ms-Blob-Type") != "BlockBlob" {
			return "AuthenticationFailed"
		}
		return ""
	}
}

func TestAVirtualMachineProvesItsIdentity(t *testing.T) {
	tests := map[string]struct {
		url     string
		codes   codes
		file    []string
		accepts func(*http.Request, []byte) string
	}{
		"azure": {"azure://shop/vipd?endpoint=", azureCodes, nil, azureAccepts("Bearer key1")},
		"azure, one of several identities": {
			"azure://shop/vipd?endpoint=", azureCodes, []string{"azure_client_id = 42"}, azureAccepts("Bearer key142"),
		},
		"aws": {"s3://shop?endpoint=", s3Codes, nil, func(r *http.Request, _ []byte) string {
			if !strings.Contains(r.Header.Get("Authorization"), "Credential=key1/") || r.Header.Get("X-Amz-Security-Token") != "token" {
				return "InvalidAccessKeyId"
			}
			return ""
		}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			m := &machine{lifetime: time.Hour}
			c := &cloud{codes: test.codes, refuses: test.accepts}
			file := ""
			if test.file != nil {
				file = keyFile(t, test.file...)
			}
			s := opened(t, test.url+c.start(t), file, to(m.start(t)))
			storetest.Contract(t, s.Register("one"))
			if n := m.given.Load(); n != 1 {
				t.Errorf("the machine was asked for keys %d times", n)
			}
		})
	}
}

func TestTheAWSChainUsesProfilesOnlyWhenAskedTo(t *testing.T) {
	home := t.TempDir()
	profiles := filepath.Join(home, "credentials")
	if err := os.WriteFile(profiles, []byte("[default]\naws_access_key_id = profile\naws_secret_access_key = b\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	before := awsconfig.DefaultSharedCredentialsFiles[0]
	awsconfig.DefaultSharedCredentialsFiles[0] = profiles
	defer func() { awsconfig.DefaultSharedCredentialsFiles[0] = before }()
	for want, environment := range map[string]map[string]string{
		"key1":        {},
		"profile":     {"AWS_SHARED_CREDENTIALS_FILE": profiles, "AWS_CONFIG_FILE": filepath.Join(home, "none")},
		"environment": {"AWS_ACCESS_KEY_ID": "environment", "AWS_SECRET_ACCESS_KEY": "b"},
	} {
		t.Run(want, func(t *testing.T) {
			for name, value := range environment {
				t.Setenv(name, value)
			}
			c := &cloud{codes: s3Codes, refuses: signedBy(want)}
			s := opened(t, "s3://shop?endpoint="+c.start(t), "", to((&machine{lifetime: time.Hour}).start(t)))
			if _, _, err := s.Register("one").Read(t.Context(), ""); !errors.Is(err, store.ErrNone) {
				t.Error(err)
			}
		})
	}
}

func signedBy(key string) func(*http.Request, []byte) string {
	return func(r *http.Request, _ []byte) string {
		if !strings.Contains(r.Header.Get("Authorization"), "Credential="+key+"/") {
			return "InvalidAccessKeyId"
		}
		return ""
	}
}

func TestAzureIsAskedAgainAfterATransientError(t *testing.T) {
	m, failed := &machine{lifetime: time.Hour}, atomic.Pointer[time.Time]{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if failed.CompareAndSwap(nil, new(time.Now())) {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		if pause := time.Since(*failed.Load()); pause < time.Second { // as Microsoft asks
			t.Errorf("the request is repeated after %v", pause)
		}
		m.ServeHTTP(w, r)
	}))
	defer server.Close()
	c := &cloud{codes: azureCodes, refuses: azureAccepts("Bearer key1")}
	s := opened(t, "azure://shop/vipd?endpoint="+c.start(t), "", to(server.URL))
	if _, _, err := s.Register("one").Read(t.Context(), ""); !errors.Is(err, store.ErrNone) {
		t.Error(err)
	}
}

func TestARequestIsRepeatedIfItsTokenHasExpiredOnTheWay(t *testing.T) {
	c := &cloud{codes: azureCodes, refuses: azureAccepts("Bearer key2")}
	s := opened(t, "azure://shop/vipd?endpoint="+c.start(t), "", to((&machine{lifetime: time.Second}).start(t)))
	if _, err := s.Register("one").Swap(t.Context(), "", []byte("vote")); err != nil {
		t.Fatal(err)
	}
}

func TestElsewhereThanInACloudTheHintNamesTheFile(t *testing.T) {
	tier.CI(t)
	for _, url := range []string{"azure://shop/vipd?endpoint=http://127.0.0.1:1", "s3://shop?endpoint=http://127.0.0.1:1"} {
		s := opened(t, url, "", nowhere)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, _, err := s.Register("one").Read(ctx, ""); err == nil || !strings.Contains(hint.Of(err), "witness.credentials_file") {
			t.Errorf("%s: got %v (hint: %s)", url, err, hint.Of(err))
		}
	}
}
