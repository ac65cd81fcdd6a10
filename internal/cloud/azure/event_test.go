package azure

import (
	"testing"
	"time"
)

func TestNotBeforeIsReadInBothFormats(t *testing.T) {
	want := time.Date(2022, 4, 11, 22, 26, 58, 0, time.UTC)
	for _, text := range []string{"Mon, 11 Apr 2022 22:26:58 GMT", "2022-04-11T22:26:58Z", "2022-04-12T00:26:58+02:00"} {
		if got := (announcement{EventStatus: "Scheduled", NotBefore: text}).event().NotBefore; !got.Equal(want) {
			t.Errorf("%s is read as %v", text, got)
		}
	}
}
