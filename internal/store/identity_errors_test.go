package store_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/hint"
)

const marker = "MADEUP/SECRET+1"

func TestIdentityErrorsQuoteNoAnswer(t *testing.T) {
	write := func(text string, mode os.FileMode) string {
		file := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(file, []byte(text), mode); err != nil {
			t.Fatal(err)
		}
		return file
	}
	process := func(script string) map[string]string {
		config := write("[default]\ncredential_process = "+write("#!/bin/sh\n"+script, 0o700)+"\n", 0o600)
		return map[string]string{"AWS_CONFIG_FILE": config, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull}
	}
	container := map[string]string{"AWS_CONTAINER_CREDENTIALS_FULL_URI": "http://127.0.0.1/credentials?token=" + marker}
	const aws, azure = "s3://shop?endpoint=", "azure://shop/vipd?endpoint="
	for name, test := range map[string]struct {
		url         string
		environment map[string]string
		status      int
		body, want  string
	}{
		"process prints more":   {aws, process(`echo update; echo '{"SecretAccessKey": "` + marker + `"}'`), 0, "", "credential_process"},
		"process's expiry":      {aws, process(`echo '{"Version": 1, "Expiration": "` + marker + `"}'`), 0, "", "credential_process"},
		"process fails":         {aws, process("echo " + marker + "; exit 3"), 0, "", "status 3"},
		"container refuses":     {aws, container, 403, `{"code": "AccessDenied", "message": "` + marker + `"}`, "AccessDenied"},
		"container's expiry":    {aws, container, 200, `{"Expiration": "` + marker + `"}`, "not valid"},
		"instance's role":       {aws, nil, 200, marker, "not valid"},
		"managed identity":      {azure, nil, 200, `{"access_token": "` + marker + `", "expires_on": {}}`, "not valid"},
		"managed identity, cut": {azure, nil, 200, `{"access_token": "` + marker, "not valid"},
	} {
		t.Run(name, func(t *testing.T) {
			for name, value := range test.environment {
				t.Setenv(name, value)
			}
			service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", "application/json")
				w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "300")
				w.WriteHeader(max(test.status, http.StatusOK))
				fmt.Fprint(w, test.body)
			}))
			defer service.Close()
			s := opened(t, test.url+(&cloud{codes: s3Codes}).start(t), "", to(service.URL))
			_, _, err := s.Register("one").Read(t.Context(), "")
			if text := hint.Text(err); strings.Contains(text, "MADEUP") || !strings.Contains(text, test.want) {
				t.Errorf("got %q, want %q and no secret", text, test.want)
			}
		})
	}
}

func TestAzureTokenIsNotSentInClear(t *testing.T) {
	m := &machine{lifetime: time.Hour}
	remote := strings.Replace((&cloud{codes: azureCodes}).start(t), "127.0.0.1", "0.0.0.0", 1) // this host, by a name that does not say so
	s := opened(t, "azure://shop/vipd?endpoint="+remote, "", to(m.start(t)))
	_, _, err := s.Register("one").Read(t.Context(), "")
	if !strings.Contains(hint.Text(err), "https://") || m.given.Load() != 0 {
		t.Errorf("%v, after %d tokens", err, m.given.Load())
	}
}
