package store

import (
	"context"
	"time"

	"github.com/vipd/vipd/internal/cloud/credential"
)

// awsProvider returns the credential chain of the AWS SDK: the environment, web identity, a profile, the
// container's credentials, and the role of the instance. The chain is built for each fetch, so that it caches nothing.
func awsProvider(region string, dial dialer) provider {
	return provider{
		cloud: "AWS", extends: true,
		advice: "give the instance a role (an instance profile); " +
			"outside AWS, write aws_access_key_id and aws_secret_access_key into the file that witness.credentials_file names",
		fetch: func(ctx context.Context, _ string) (keys, time.Time, error) {
			cfg, err := credential.LoadAWS(ctx, region, dial)
			if err != nil {
				return nil, time.Time{}, credential.WithoutSecrets(err)
			}
			c, err := cfg.Credentials.Retrieve(ctx)
			if err != nil {
				return nil, time.Time{}, credential.WithoutSecrets(err)
			}
			if !c.CanExpire {
				c.Expires = time.Time{}
			}
			return keys{"aws_access_key_id": c.AccessKeyID, "aws_secret_access_key": c.SecretAccessKey, "aws_session_token": c.SessionToken}, c.Expires, nil
		},
	}
}
