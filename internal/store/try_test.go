package store_test

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/test/tier"
)

func TestOnlyStoresThatKeepTheirWordPass(t *testing.T) {
	tier.CI(t)
	tests := map[fault]string{
		healthy:             "",
		checksBeforeTheBody: "an upload that comes late replaces what was written meanwhile",
		ignoresIfMatch:      "it replaces another version than the one that was named",
		ignoresIfNoneMatch:  "it creates an object that is there already",
		locksWhileUploading: "this store lets nobody write while an upload is stalled",
		bringsBack:          "a late write brings a deleted object back",
		checksWithoutLock:   "writers have replaced the same version",
		refusesAndWrites:    "it has made a write that it had refused",
	}
	for f, want := range tests {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			c := &cloud{codes: s3Codes, fault: f}
			s := opened(t, "s3://bucket/prefix?endpoint="+c.start(t), keyFile(t, "aws_access_key_id=a", "aws_secret_access_key=b"), nowhere)
			speed, err := s.Try(t.Context())
			switch {
			case want == "" && (err != nil || speed.Write == 0 || speed.SlowestWrite < speed.Write):
				t.Errorf("got %+v and %v", speed, err)
			case want != "" && (err == nil || !strings.Contains(err.Error(), want)):
				t.Errorf("got %v, want %q", err, want)
			}
			if n := len(c.objects); n > 0 {
				t.Errorf("%d scratch objects are left", n)
			}
		})
	}
}
