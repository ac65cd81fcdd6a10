//go:build !race

package main

import (
	"context"

	"github.com/vipd/vipd/internal/cloud"
	"github.com/vipd/vipd/internal/cloud/ec2"
)

// withAWS gives the daemon the driver for cloud.aws.
func withAWS(ctx context.Context) context.Context { return cloud.WithAWS(ctx, ec2.Open) }
