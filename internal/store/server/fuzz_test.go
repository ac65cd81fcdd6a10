package server

import (
	"context"
	"encoding/hex"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/zap"
)

// Whatever a cluster that was let in asks for, it changes nothing outside its folder, and the server
// never says that the server itself has failed.
func FuzzRequest(f *testing.F) {
	f.Add("PUT", "/shop/witness", "", "*", "content")
	f.Add("PUT", "/shop/../bank/token", `"1"`, "", "content")
	f.Add("DELETE", "/shop/token", "", "", "")
	f.Add("GET", "/shop/%2e%2e/bank/token", "", "", "")
	d := Directory(f.TempDir())
	token, err := d.Admit("shop")
	if err != nil {
		f.Fatal(err)
	}
	if _, err := d.Admit("bank"); err != nil {
		f.Fatal(err)
	}
	secret, err := os.ReadFile(filepath.Join(d.cluster("bank"), tokenFile))
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, method, path, match, none, body string) {
		r, err := http.NewRequestWithContext(context.Background(), method, "http://host/", strings.NewReader(body))
		if err != nil {
			return
		}
		r.URL.Path = path
		r.Header.Set("Authorization", "Bearer "+hex.EncodeToString(token.Secret[:]))
		r.Header.Set("If-Match", match)
		r.Header.Set("If-None-Match", none)
		w := httptest.NewRecorder()
		s := &server{directory: d, log: zap.NewNop(), stop: func(error) {}, tenants: map[string]*tenant{}} // with a whole share
		s.ServeHTTP(w, r)
		if w.Code >= http.StatusInternalServerError && w.Code != http.StatusInsufficientStorage {
			t.Errorf("%s %q: status %d", method, path, w.Code)
		}
		files, err := os.ReadDir(d.cluster("bank"))
		now, wrong := os.ReadFile(filepath.Join(d.cluster("bank"), tokenFile))
		if err != nil || wrong != nil || len(files) != 1 || string(now) != string(secret) {
			t.Errorf("%s %q has changed what belongs to another cluster: %v", method, path, files)
		}
	})
}
