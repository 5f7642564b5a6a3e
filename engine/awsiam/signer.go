// Package awsiam adds the aws_iam logins for Amazon RDS and MSK to a program. Import it for that side effect:
//
//	import _ "github.com/binlogmq/binlogmq/engine/awsiam"
//
// It is the only package that links the AWS SDK.
package awsiam

import (
	"cmp"
	"context"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	msk "github.com/aws/aws-msk-iam-sasl-signer-go/signer"
	"github.com/aws/aws-sdk-go-v2/aws"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	rds "github.com/aws/aws-sdk-go-v2/feature/rds/auth"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go/logging"

	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/control/factory"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// renewBefore keeps a token from being signed with keys that are about to expire.
const renewBefore = 5 * time.Minute

func init() {
	factory.NewAWSSigner = func(a *config.AWSIAM) factory.AWSSigner { return &signer{AWSIAM: *a} }
}

// signer signs tokens with credentials from the SDK's default chain. It is safe for concurrent use.
type signer struct {
	config.AWSIAM
	last atomic.Pointer[identity]
}

type identity struct {
	keys   aws.Credentials
	region string
}

// Retrieve implements aws.CredentialsProvider.
func (i *identity) Retrieve(context.Context) (aws.Credentials, error) { return i.keys, nil }

func (s *signer) RDSToken(ctx context.Context, address, user string) (string, error) {
	id, err := s.identity(ctx, address)
	if err != nil {
		return "", err
	}
	token, err := rds.BuildAuthToken(ctx, address, id.region, user, id)
	return token, errcode.ConfigAWSCredentials.Wrap(err)
}

func (s *signer) MSKToken(ctx context.Context, broker string) (string, error) {
	id, err := s.identity(ctx, broker)
	if err != nil {
		return "", err
	}
	token, _, err := msk.GenerateAuthTokenFromCredentialsProvider(ctx, id.region, id)
	return token, errcode.ConfigAWSCredentials.Wrap(err)
}

// identity caches only temporary keys, which cost a network request. Others are
// loaded each time, so that a rotated credentials file takes effect.
func (s *signer) identity(ctx context.Context, address string) (*identity, error) {
	region := cmp.Or(s.Region, regionOf(address))
	if id := s.last.Load(); id != nil && id.keys.CanExpire && time.Until(id.keys.Expires) > renewBefore {
		return &identity{id.keys, cmp.Or(region, id.region)}, nil
	}
	cfg, err := awsconfig.LoadDefaultConfig(ctx, awsconfig.WithRegion(region), awsconfig.WithSharedConfigProfile(s.Profile), awsconfig.WithLogger(logging.Nop{}))
	if err != nil {
		return nil, errcode.ConfigAWSCredentials.Errorf("cannot load the AWS configuration: %w", err).WithFix("check aws_iam.profile and the AWS_* variables")
	}
	if cfg.Region == "" {
		return nil, errcode.ConfigAWSCredentials.Errorf("the AWS region of %s is unknown", address).WithFix("set aws_iam.region")
	}
	provider := cfg.Credentials
	if s.RoleARN != "" {
		provider = stscreds.NewAssumeRoleProvider(sts.NewFromConfig(cfg), s.RoleARN, func(o *stscreds.AssumeRoleOptions) { o.RoleSessionName = "binlogmq" })
	}
	keys, err := provider.Retrieve(ctx)
	if err != nil {
		return nil, errcode.ConfigAWSCredentials.Errorf("cannot get AWS credentials: %w", err).
			WithFix("give the workload a role, or set aws_iam.profile or the AWS_* variables")
	}
	id := &identity{keys, cfg.Region}
	s.last.Store(id)
	return id, nil
}

var regionalHost = regexp.MustCompile(`\.([a-z]{2}(?:-[a-z]+)+-\d+)\.(?:rds\.)?amazonaws\.com(?:\.cn)?:\d+$`)

func regionOf(address string) string {
	if m := regionalHost.FindStringSubmatch(strings.ToLower(address)); m != nil {
		return m[1]
	}
	return ""
}
