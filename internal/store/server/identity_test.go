package server_test

import (
	"crypto/tls"
	"fmt"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/internal/store"
	"github.com/vipd/vipd/internal/store/server"
)

// `systemctl start` returns before the server has its certificate, so `vipd witness token create` may run beside it.
func TestCertificateIsCreatedOnce(t *testing.T) {
	for range 10 {
		d, tokens := server.Directory(t.TempDir()), make([]store.Token, 4)
		var admitting errgroup.Group
		for i := range tokens {
			admitting.Go(func() (err error) { tokens[i], err = d.Admit(fmt.Sprint("shop", i)); return err })
		}
		certificate, key, err := d.Certificate()
		if other := admitting.Wait(); err != nil || other != nil {
			t.Fatalf("the server: %v; a token: %v", err, other)
		}
		own, err := tls.LoadX509KeyPair(certificate, key)
		if err != nil {
			t.Fatal(err)
		}
		for i, token := range tokens {
			if token.Pin != store.Pin(own.Leaf) {
				t.Fatalf("token %d pins another key than the server's", i)
			}
		}
	}
}
