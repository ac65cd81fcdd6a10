// Package credential gets a machine's cloud identity, and keeps secrets out of the errors of the clouds' SDKs.
package credential

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/smithy-go/logging"
)

// Dialer opens a connection.
type Dialer = func(ctx context.Context, network, address string) (net.Conn, error)

const (
	connectTimeout = 10 * time.Second
	requestTimeout = 30 * time.Second
)

// LoadAWS reads ~/.aws only if the environment names a profile or a file. Otherwise the personal keys
// of root would take the place of the instance's role.
func LoadAWS(ctx context.Context, region string, dial Dialer) (aws.Config, error) {
	env, err := awsconfig.NewEnvConfig()
	if err != nil {
		return aws.Config{}, err
	}
	options := []func(*awsconfig.LoadOptions) error{
		awsconfig.WithRegion(region),
		awsconfig.WithLogger(logging.Nop{}),
		awsconfig.WithDefaultsMode(aws.DefaultsModeLegacy), // the other modes replace the dialer
		awsconfig.WithHTTPClient(awshttp.NewBuildableClient().WithTransportOptions(func(t *http.Transport) { configure(t, dial) })),
		awsconfig.WithEndpointCredentialOptions(func(o *endpointcreds.Options) { o.HTTPClient = MetadataClient(dial) }),
		awsconfig.WithEC2RoleCredentialOptions(func(o *ec2rolecreds.Options) {
			o.Client = imds.New(imds.Options{HTTPClient: MetadataClient(dial), EndpointMode: env.EC2IMDSEndpointMode, EnableFallback: aws.FalseTernary})
		}),
	}
	if env.SharedConfigProfile+env.SharedConfigFile+env.SharedCredentialsFile == "" {
		options = append(options, awsconfig.WithSharedConfigFiles([]string{}), awsconfig.WithSharedCredentialsFiles([]string{}))
	}
	return awsconfig.LoadDefaultConfig(ctx, options...)
}

// configure sets up a transport for credential services. Those on
// this machine or its hypervisor are never contacted through a proxy.
func configure(t *http.Transport, dial Dialer) {
	t.DialContext = dial
	t.DisableKeepAlives = true
	t.TLSHandshakeTimeout = connectTimeout
	t.ResponseHeaderTimeout = requestTimeout
	t.MaxResponseHeaderBytes = 16 << 10
	t.Proxy = func(r *http.Request) (*url.URL, error) {
		if ip, err := netip.ParseAddr(r.URL.Hostname()); err == nil && (ip.IsLinkLocalUnicast() || (ip.Is6() && ip.IsPrivate())) {
			return nil, nil
		}
		return http.ProxyFromEnvironment(r)
	}
}

// MetadataClient returns a client for a metadata service. It follows no redirects.
func MetadataClient(dial Dialer) *http.Client {
	t := new(http.Transport)
	configure(t, dial)
	return &http.Client{Transport: t, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}
