package ec2

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/aws-sdk-go-v2/service/ec2"
	"github.com/aws/smithy-go"

	"github.com/vipd/vipd/internal/cloud"
	"github.com/vipd/vipd/internal/cloud/credential"
	"github.com/vipd/vipd/internal/hint"
)

// requestTimeout limits one request.
const requestTimeout = 10 * time.Second

type operation[In, Out any] func(context.Context, *In, ...func(*ec2.Options)) (*Out, error)

// client has the operations that vipd uses. If an interface could reach the SDK's client, even through the fields of
// the driver, the linker would keep all operations, which double the size of the program.
type client struct {
	describeRouteTables       operation[ec2.DescribeRouteTablesInput, ec2.DescribeRouteTablesOutput]
	createRoute               operation[ec2.CreateRouteInput, ec2.CreateRouteOutput]
	replaceRoute              operation[ec2.ReplaceRouteInput, ec2.ReplaceRouteOutput]
	describeAddresses         operation[ec2.DescribeAddressesInput, ec2.DescribeAddressesOutput]
	associateAddress          operation[ec2.AssociateAddressInput, ec2.AssociateAddressOutput]
	describeNetworkInterfaces operation[ec2.DescribeNetworkInterfacesInput, ec2.DescribeNetworkInterfacesOutput]
	assignPrivateIPAddresses  operation[ec2.AssignPrivateIpAddressesInput, ec2.AssignPrivateIpAddressesOutput]
}

// session is a client, and what the metadata service has said about this host.
type session struct {
	client      client
	imds        *imds.Client
	credentials aws.CredentialsProvider
	eni         string
	mac         string // of eni; empty if that is configured
	stale       bool   // EC2 has rejected the credentials
}

// connect makes sure that there is a session with credentials, so that no write has to wait for them.
func (d *driver) connect(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if d.session == nil || d.stale {
		if d.session, err = d.newSession(ctx); err != nil {
			return err
		}
	}
	if _, err := d.credentials.Retrieve(ctx); err != nil {
		return hint.Add(fmt.Errorf("get the credentials for AWS: %w", credential.WithoutSecrets(err)), "give the instance a role (an instance profile)")
	}
	return nil
}

func (d *driver) newSession(ctx context.Context) (*session, error) {
	dial := new(net.Dialer).DialContext
	cfg, err := credential.LoadAWS(ctx, d.Region, dial)
	if err != nil {
		return nil, fmt.Errorf("%w: load the settings for AWS: %w", cloud.ErrRefused, credential.WithoutSecrets(err))
	}
	s := &session{eni: d.NetworkInterface, imds: imds.NewFromConfig(cfg, func(o *imds.Options) {
		o.HTTPClient = credential.MetadataClient(dial)
		o.EnableFallback = aws.FalseTernary
		o.Retryer = aws.NopRetryer{}
	})}
	if cfg.Region == "" {
		region, err := s.metadata(ctx, "placement/region")
		if err != nil {
			return nil, unanswered("region", err)
		}
		if cfg, err = credential.LoadAWS(ctx, region, dial); err != nil { // STS needs the region too
			return nil, credential.WithoutSecrets(err)
		}
	}
	if s.eni == "" {
		if err := s.findInterface(ctx, d.link); err != nil {
			return nil, unanswered("network_interface", err)
		}
	}
	c := ec2.NewFromConfig(cfg, func(o *ec2.Options) {
		o.Retryer = aws.NopRetryer{}
		o.RetryMaxAttempts = 0 // a retry could outlast the lease
		if h, ok := o.HTTPClient.(*awshttp.BuildableClient); ok {
			o.HTTPClient = h.WithTimeout(requestTimeout)
		}
		if d.Endpoint != "" {
			o.BaseEndpoint = &d.Endpoint
		}
	})
	s.credentials = cfg.Credentials
	s.client = client{
		c.DescribeRouteTables, c.CreateRoute, c.ReplaceRoute, c.DescribeAddresses, c.AssociateAddress, c.DescribeNetworkInterfaces, c.AssignPrivateIpAddresses,
	}
	return s, nil
}

func unanswered(key string, err error) error {
	return hint.Add(fmt.Errorf("ask the metadata service of EC2: %w", credential.Cause(err, "it")), "enable the service, or set cloud.aws."+key)
}

// findInterface finds the network interface behind a link. For a link such as lo it takes the primary one.
func (s *session) findInterface(ctx context.Context, link string) (err error) {
	if l, err := net.InterfaceByName(link); err == nil && len(l.HardwareAddr) > 0 {
		s.mac = l.HardwareAddr.String()
		if s.eni, err = s.metadata(ctx, "network/interfaces/macs/"+s.mac+"/interface-id"); httpStatus(err) != http.StatusNotFound {
			return err
		}
	}
	if s.mac, err = s.metadata(ctx, "mac"); err == nil {
		s.eni, err = s.metadata(ctx, "network/interfaces/macs/"+s.mac+"/interface-id")
	}
	return err
}

// plainMetadata matches the values that vipd asks for: names, IDs and lists of addresses.
var plainMetadata = regexp.MustCompile(`^[a-z0-9.:\s-]+$`)

func (s *session) metadata(ctx context.Context, path string) (string, error) {
	out, err := s.imds.GetMetadata(ctx, &imds.GetMetadataInput{Path: path})
	if err != nil {
		return "", err
	}
	defer out.Content.Close()
	text, err := io.ReadAll(io.LimitReader(out.Content, 4096))
	if err != nil || !plainMetadata.Match(text) {
		return "", cmp.Or(err, errors.New("invalid answer"))
	}
	return strings.TrimSpace(string(text)), nil
}

// explain classifies the error of a request, and replaces its text: EC2's messages may quote the request and its token.
func (s *session) explain(request string, err error) error {
	code := errorCode(err)
	status := httpStatus(err)
	if err == nil || code == "DryRunOperation" {
		return nil
	}
	cause := fmt.Errorf("%s: %w", request, credential.Cause(err, "EC2"))
	_, throttled := retry.DefaultThrottleErrorCodes[code]
	switch {
	case throttled, status == http.StatusTooManyRequests:
		return fmt.Errorf("%w: %w", cloud.ErrThrottled, cause)
	case status/100 != 4:
		return cause
	case code == "UnauthorizedOperation":
		action, _, _ := strings.Cut(request, " ")
		cause = hint.Add(cause, "allow ec2:"+action+" in the role of that instance")
	}
	s.stale = s.stale || slices.Contains([]string{"AuthFailure", "RequestExpired", "ExpiredToken", "InvalidClientTokenId"}, code)
	return fmt.Errorf("%w: %w", cloud.ErrRefused, cause)
}

func errorCode(err error) string {
	if refusal, ok := errors.AsType[smithy.APIError](err); ok {
		return refusal.ErrorCode()
	}
	return ""
}

func httpStatus(err error) int {
	if answer, ok := errors.AsType[interface {
		error
		HTTPStatusCode() int
	}](err); ok {
		return answer.HTTPStatusCode()
	}
	return 0
}
