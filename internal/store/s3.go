package store

import (
	"encoding/hex"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/vipd/vipd/internal/hint"
)

// openS3 configures s for a bucket on Amazon S3 or a compatible server. Amazon
// gets virtual-hosted-style URLs, and other servers path-style ones unless
// style=host is given.
func (s *Store) openS3(u *url.URL, file string, dial dialer) error {
	values, err := parameters(u, "region", "endpoint", "style")
	if err != nil {
		return err
	}
	bucket := u.Host
	region := values.Get("region")
	if region == "" && values.Get("endpoint") != "" {
		region = "us-east-1" // what servers without regions expect
	}
	if region == "" {
		return hint.New(u.Redacted()+" names no region", "add ?region=, and the region of the bucket, as eu-central-1")
	}
	server, err := endpoint(values, awsEndpoint(region))
	if err != nil {
		return err
	}
	prefix, err := checkedPath(u, bucket+u.Path)
	if err != nil {
		return err
	}
	s.base = server + "/" + prefix
	if style := values.Get("style"); style == "host" || (style == "" && values.Get("endpoint") == "" && !strings.Contains(bucket, ".")) {
		s.base = strings.Replace(server, "://", "://"+bucket+".", 1) + "/" + strings.TrimPrefix(prefix, bucket+"/")
	} else if style != "" && style != "path" {
		return hint.New(fmt.Sprintf("style %q is not known", style), "write style=host for https://BUCKET.HOST, or style=path for https://HOST/BUCKET")
	}
	s.sign = func(r *http.Request, payload [32]byte, k keys, now time.Time) error {
		return signS3(r, payload, region, k, now)
	}
	s.keys, err = newKeyring(file, []string{"aws_access_key_id"}, awsProvider(region, dial))
	s.remedies = s3Remedies(bucket, region, s.keys.fileWithKey())
	return err
}

// awsEndpoint returns a region's endpoint. Each AWS partition has its own domain.
func awsEndpoint(region string) string {
	for prefix, domain := range map[string]string{
		"cn-": "amazonaws.com.cn", "eusc-": "amazonaws.eu",
		"us-iso-": "c2s.ic.gov", "us-isob-": "sc2s.sgov.gov", "eu-isoe-": "cloud.adc-e.uk", "us-isof-": "csp.hci.ic.gov",
	} {
		if strings.HasPrefix(region, prefix) {
			return "https://s3." + region + "." + domain
		}
	}
	return "https://s3." + region + ".amazonaws.com"
}

// signS3 signs a request with Signature Version 4.
func signS3(r *http.Request, payload [32]byte, region string, k keys, now time.Time) error {
	sum := hex.EncodeToString(payload[:])
	r.Header.Set("X-Amz-Content-Sha256", sum)
	credentials := aws.Credentials{AccessKeyID: k["aws_access_key_id"], SecretAccessKey: k["aws_secret_access_key"], SessionToken: k["aws_session_token"]}
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true }) // as S3 requires
	return signer.SignHTTP(r.Context(), credentials, r, sum, "s3", region, now)
}
