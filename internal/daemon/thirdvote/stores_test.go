package thirdvote

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/store"
)

func TestTheWitnessUsesAReloadedCredentialsFile(t *testing.T) {
	signatures := make(chan string, 10)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		signatures <- r.Header.Get("Authorization")
		w.WriteHeader(http.StatusPreconditionFailed)
	}))
	defer server.Close()
	dir, keys := t.TempDir(), []string{"OLDKEY", "NEWKEY"}
	for _, key := range keys {
		if err := os.WriteFile(filepath.Join(dir, key), []byte("aws_access_key_id = "+key+"\naws_secret_access_key = secret\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	current := keys[0]
	object, err := (&Stores{File: func() string { return filepath.Join(dir, current) }}).Object("s3://bucket/shop/witness?endpoint=" + server.URL)
	if err != nil {
		t.Fatal(err)
	}
	for _, current = range keys {
		if _, err := object.Swap(t.Context(), `"1"`, []byte("vote")); !errors.Is(err, store.ErrConflict) {
			t.Fatal(err)
		}
		if got := <-signatures; !strings.Contains(got, current) {
			t.Errorf("the request is signed with %q, want %s", got, current)
		}
	}
}
