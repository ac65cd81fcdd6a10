// Caroots prints Mozilla's root certificates as PEM, for the container image. They come from a Go
// module and not from the build machine, so the same source gives the same image.
package main

import (
	"encoding/pem"
	"io"
	"log"
	"os"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

func main() {
	if err := write(os.Stdout); err != nil {
		log.Fatal(err)
	}
}

// write omits the roots that Mozilla trusts only with constraints, which PEM can't express.
func write(w io.Writer) error {
	for root := range bundle.Roots() {
		if root.Constraint != nil {
			continue
		}
		if err := pem.Encode(w, &pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate}); err != nil {
			return err
		}
	}
	return nil
}
