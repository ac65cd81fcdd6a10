package store

import (
	"context"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/smithy-go/logging"
)

// awsProvider returns the credential chain of the AWS SDK: the environment, web identity, a profile, the
// container's credentials, and the role of the instance. The chain is built for each fetch, so that it caches nothing.
func awsProvider(region string, dial dialer) provider {
	return provider{
		cloud:  "AWS",
		advice: "give the instance a role (an instance profile); outside AWS, write aws_access_key_id and aws_secret_access_key into the file that witness.credentials_file names",
		fetch: func(ctx context.Context, _ string) (keys, time.Time, error) {
			cfg, err := loadAWSConfig(ctx, region, dial)
			if err != nil {
				return nil, time.Time{}, withoutSecrets(err)
			}
			c, err := cfg.Credentials.Retrieve(ctx)
			if err != nil {
				return nil, time.Time{}, withoutSecrets(err)
			}
			if !c.CanExpire {
				c.Expires = time.Time{}
			}
			return keys{"aws_access_key_id": c.AccessKeyID, "aws_secret_access_key": c.SecretAccessKey, "aws_session_token": c.SessionToken}, c.Expires, nil
		},
	}
}

// loadAWSConfig reads ~/.aws only if the environment names a profile or a file. Otherwise the personal keys
// of root would take the place of the instance's role.
func loadAWSConfig(ctx context.Context, region string, dial dialer) (aws.Config, error) {
	env, err := awsconfig.NewEnvConfig()
	if err != nil {
		return aws.Config{}, err
	}
	options := []func(*awsconfig.LoadOptions) error{
		awsconfig.WithRegion(region),
		awsconfig.WithLogger(logging.Nop{}),
		awsconfig.WithDefaultsMode(aws.DefaultsModeLegacy), // the other modes replace the dialer
		awsconfig.WithHTTPClient(awshttp.NewBuildableClient().WithTransportOptions(func(t *http.Transport) { configureForCredentials(t, dial) })),
		awsconfig.WithEndpointCredentialOptions(func(o *endpointcreds.Options) { o.HTTPClient = metadataClient(dial) }),
		awsconfig.WithEC2RoleCredentialOptions(func(o *ec2rolecreds.Options) {
			o.Client = imds.New(imds.Options{HTTPClient: metadataClient(dial), EndpointMode: env.EC2IMDSEndpointMode, EnableFallback: aws.FalseTernary})
		}),
	}
	if env.SharedConfigProfile+env.SharedConfigFile+env.SharedCredentialsFile == "" {
		options = append(options, awsconfig.WithSharedConfigFiles([]string{}), awsconfig.WithSharedCredentialsFiles([]string{}))
	}
	return awsconfig.LoadDefaultConfig(ctx, options...)
}
