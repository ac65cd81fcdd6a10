package store_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/store"
	"github.com/vipd/vipd/test/tier"
)

func TestARefusalSaysWhatToDo(t *testing.T) {
	tests := map[string]struct {
		status int
		code   string
		header [2]string
		hint   string
	}{
		"no bucket":              {404, "NoSuchBucket", [2]string{}, "aws s3 mb s3://shop --region eu-central-1"},
		"another region":         {301, "PermanentRedirect", [2]string{"X-Amz-Bucket-Region", "us-west-2"}, "write region=us-west-2"},
		"another region, signed": {400, "AuthorizationHeaderMalformed", [2]string{"X-Amz-Bucket-Region", "us-west-2"}, "write region=us-west-2"},
		"a wrong key":            {403, "SignatureDoesNotMatch", [2]string{}, "compare the key in"},
		"no right":               {403, "AccessDenied", [2]string{}, "s3:ListBucket on arn:aws:s3:::shop"},
		"a clock that is off": {
			403,
			"RequestTimeTooSkewed",
			[2]string{"Date", time.Now().Add(-time.Hour).UTC().Format(http.TimeFormat)},
			"the clock of this host is 1h0m",
		},
		"a redirection":                      {302, "", [2]string{}, "redirects"},
		"no conditional writes":              {501, "NotImplemented", [2]string{}, "lacks conditional writes"},
		"an expired token":                   {400, "ExpiredToken", [2]string{}, "aws_session_token"},
		"no bucket, and a clock that is off": {404, "NoSuchBucket", [2]string{"Date", time.Now().Add(-time.Hour).UTC().Format(http.TimeFormat)}, "aws s3 mb"},
		"trouble":                            {503, "SlowDown", [2]string{}, "status page"},
		"something else altogether":          {418, "", [2]string{}, "compare the URL"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				if test.header[0] != "" {
					w.Header().Set(test.header[0], test.header[1])
				}
				w.WriteHeader(test.status)
				if test.code != "" {
					fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", test.code)
				}
			}))
			defer server.Close()
			s := opened(t, "s3://shop?region=eu-central-1&endpoint="+server.URL, keyFile(t, "aws_access_key_id=a", "aws_secret_access_key=b"), nowhere)
			_, _, read := s.Register("one").Read(t.Context(), "")
			_, swapped := s.Register("one").Swap(t.Context(), `"1"`, nil)
			for _, err := range []error{read, swapped} {
				if err == nil || !strings.Contains(hint.Of(err), test.hint) || !strings.Contains(err.Error(), fmt.Sprint(test.status)) {
					t.Errorf("got %v (hint: %s), want %q", err, hint.Of(err), test.hint)
				}
			}
		})
	}
}

func TestAStoreThatIsNotReachedIsExplained(t *testing.T) {
	tier.CI(t)
	encrypted := httptest.NewTLSServer(http.NotFoundHandler())
	defer encrypted.Close()
	plain := httptest.NewServer(http.NotFoundHandler())
	defer plain.Close()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	for endpoint, want := range map[string]string{
		encrypted.URL:                                    "install ca-certificates",
		"http://" + silent.Addr().String():               "see whether 127.0.0.1 is up, and let this host reach it by TCP, port ",
		strings.Replace(plain.URL, "http:", "https:", 1): "write endpoint=http://127.0.0.1:",
		"http://store.invalid":                           "compare the name",
	} {
		s := opened(t, "azure://shop/vipd?endpoint="+endpoint, keyFile(t, "azure_sas = ?sig=secret"), nowhere)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		_, _, err := s.Register("one").Read(ctx, "")
		cancel()
		if err == nil || !strings.Contains(hint.Of(err), want) || strings.Contains(err.Error(), "secret") || strings.Contains(err.Error(), "context") {
			t.Errorf("%s: got %v (hint: %s), want %q", endpoint, err, hint.Of(err), want)
		}
	}
}

// Azure takes the key of an account that it does not know for a matter of rights, as azurite does, or of
// authentication.
func TestAzureRefusesAnIdentityOrAKey(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", r.Header.Get("If-None-Match"))
	}))
	defer server.Close()
	for _, code := range []string{"AuthorizationFailure", "AuthenticationFailed"} {
		for key, want := range map[string]string{
			"azure_account_key = a2V5":        "compare the key in",
			"azure_sas = sig=1":               "see whether azure_sas",
			"azure_sas = se=2020-01-01&sig=1": "azure_sas in",
			"azure_client_id = 42":            "give the identity the role",
		} {
			m := &machine{lifetime: time.Hour}
			s := opened(t, "azure://shop/vipd?endpoint="+server.URL, keyFile(t, key), to(m.start(t)))
			if _, _, err := s.Register("one").Read(t.Context(), store.Version(code)); !strings.HasPrefix(hint.Of(err), want) {
				t.Errorf("%s with %s: got %v (hint: %s), want %q", code, key, err, hint.Of(err), want)
			}
		}
	}
}

// A write must not be sent again by itself: nobody could say which of the two has landed, and when
// it left this host.
func TestAWriteIsSentOnce(t *testing.T) {
	var writes atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPut {
			w.WriteHeader(http.StatusNotModified)
			return
		}
		writes.Add(1)
		c, _, err := w.(http.Hijacker).Hijack()
		if err == nil {
			c.Close() // without an answer, on a connection that was used before
		}
	}))
	defer server.Close()
	s := opened(t, "azure://shop/vipd?endpoint="+server.URL, keyFile(t, "azure_sas = sig=1"), nowhere)
	if _, _, err := s.Register("one").Read(t.Context(), `"1"`); !errors.Is(err, store.ErrUnchanged) {
		t.Fatal(err)
	}
	if _, err := s.Register("one").Swap(t.Context(), `"1"`, []byte("two")); err == nil || errors.Is(err, store.ErrConflict) || writes.Load() != 1 {
		t.Errorf("got %v after %d writes", err, writes.Load())
	}
}
