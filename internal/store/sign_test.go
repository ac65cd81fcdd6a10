package store

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// The examples are from https://docs.aws.amazon.com/AmazonS3/latest/API/sig-v4-header-based-auth.html.
func TestS3RequestsAreSignedAsAmazonShows(t *testing.T) {
	k := keys{"aws_access_key_id": "AKIAIOSFODNN7EXAMPLE", "aws_secret_access_key": "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"}
	tests := map[string]struct {
		method, path, body string
		headers            map[string]string
		signature          string
	}{
		"get": {
			http.MethodGet, "test.txt", "",
			map[string]string{"Range": "bytes=0-9"},
			"f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41",
		},
		"put": {
			http.MethodPut, "test%24file.text", "Welcome to Amazon S3.",
			map[string]string{"Date": "Fri, 24 May 2013 00:00:00 GMT", "X-Amz-Storage-Class": "REDUCED_REDUNDANCY"},
			"98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := request(t, test.method, "https://examplebucket.s3.amazonaws.com/"+test.path, test.headers)
			if err := signS3(r, uploadOf([]byte(test.body)).sum, "us-east-1", k, time.Date(2013, 5, 24, 0, 0, 0, 0, time.UTC)); err != nil {
				t.Fatal(err)
			}
			if got := r.Header.Get("Authorization"); !strings.HasSuffix(got, "Signature="+test.signature) {
				t.Errorf("got %s, want signature %s", got, test.signature)
			}
		})
	}
}

// The form is from https://learn.microsoft.com/rest/api/storageservices/authorize-with-shared-key.
func TestAzureSignsWhatMicrosoftShows(t *testing.T) {
	r := request(t, http.MethodPut, "https://myaccount.blob.core.windows.net/mycontainer/hello.txt", map[string]string{
		"X-Ms-Version": "2015-02-21", "X-Ms-Date": "Fri, 26 Jun 2015 23:39:12 GMT", "X-Ms-Blob-Type": "BlockBlob", "If-Match": `"0x8D0"`,
	})
	r.ContentLength = 11
	want := "PUT\n\n\n11\n\n\n\n\n\"0x8D0\"\n\n\n\nx-ms-blob-type:BlockBlob\nx-ms-date:Fri, 26 Jun 2015 23:39:12 GMT\n" +
		"x-ms-version:2015-02-21\n/myaccount/mycontainer/hello.txt"
	if d := cmp.Diff(want, azureStringToSign(r, "myaccount")); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}

func request(t *testing.T, method, url string, headers map[string]string) *http.Request {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, value := range headers {
		r.Header.Set(name, value)
	}
	return r
}
