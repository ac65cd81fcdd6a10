package peerport

import (
	"bytes"
	"testing"
)

func FuzzWelcome(f *testing.F) {
	var b bytes.Buffer
	if err := writeFrame(&b, welcome{Refused: "because", Removed: true}); err != nil {
		f.Fatal(err)
	}
	f.Add(b.Bytes())
	f.Add([]byte("GET / HTTP/1.1\r\n\r\n"))
	f.Add([]byte("\xff\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, data []byte) {
		var w welcome
		if readFrame(bytes.NewReader(data), &w) != nil {
			return
		}
		var out bytes.Buffer
		if err := writeFrame(&out, w); err != nil {
			t.Fatal(err)
		}
		var again welcome
		if err := readFrame(&out, &again); err == nil && again != w {
			t.Errorf("%+v was read back as %+v", w, again)
		}
	})
}
