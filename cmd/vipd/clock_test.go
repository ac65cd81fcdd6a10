package main

import (
	"testing"
	"time"
)

func TestATimeIsTheNextOneInTheZoneOfTheHost(t *testing.T) {
	zone := time.FixedZone("CET", 3600)
	now := time.Date(2026, 12, 31, 14, 30, 10, 0, zone)
	for text, want := range map[string]string{
		"14:31":                     "2026-12-31T14:31:00+01:00",
		"14:30":                     "2027-01-01T14:30:00+01:00",
		"02:00":                     "2027-01-01T02:00:00+01:00",
		"2:00":                      "2027-01-01T02:00:00+01:00",
		"2027-02-01T02:00:00Z":      "2027-02-01T03:00:00+01:00",
		"2026-12-24T02:00:00+01:00": "2026-12-24T02:00:00+01:00", // the daemon says that this is over
		"2027-02-01 02:00":          "2027-02-01T02:00:00+01:00",
		"25:00":                     "",
		"tomorrow":                  "",
		"":                          "",
	} {
		got, err := parseFutureTime(text, now)
		if (err != nil) != (want == "") || err == nil && got.Format(time.RFC3339) != want {
			t.Errorf("%q is %s, %v; want %q", text, got.Format(time.RFC3339), err, want)
		}
	}
}
