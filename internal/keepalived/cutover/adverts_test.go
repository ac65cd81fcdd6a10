package cutover

import (
	"slices"
	"testing"
)

func TestAdvertsNameTheirAddresses(t *testing.T) {
	advert := []byte{0x21, 51, 100, 1, 1, 1, 0, 0, 10, 11, 12, 20, '1', '1', '1', '1', 0, 0, 0, 0}
	farewell := slices.Clone(advert)
	farewell[2] = 0
	authenticated := slices.Concat([]byte{protocolVRRP, 4}, make([]byte, 22), advert)
	for name, test := range map[string]struct {
		packet   []byte
		protocol int
		want     []string
	}{
		"plain":      {advert, protocolVRRP, []string{"10.11.12.20"}},
		"with AH":    {authenticated, protocolAH, []string{"10.11.12.20"}},
		"priority 0": {farewell, protocolVRRP, nil},
		"cut off":    {advert[:10], protocolVRRP, nil},
		"short AH":   {authenticated[:9], protocolAH, nil},
	} {
		if got := advertised(test.packet, false, test.protocol); !slices.Equal(got, addresses(test.want...)) {
			t.Errorf("%s: %v", name, got)
		}
	}
}
