// Package awschain finds credentials for S3 where the tools of AWS look for them: in the AWS_ variables, the
// shared files, a web identity token (IRSA), the endpoint of a container (EKS Pod Identity, ECS), and the
// metadata of an EC2 instance.
package awschain

import (
	"context"
	"fmt"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"

	"catbird/persistence/blob"
)

const (
	// renewBefore is how long before their expiry credentials are replaced. A signed URL ends with its
	// credentials, so this must exceed the life of a URL.
	renewBefore = 15 * time.Minute
	timeout     = 20 * time.Second
)

// Load returns a function for [blob.S3Config] that caches and renews the credentials. Load itself reads only
// variables and files.
func Load(ctx context.Context, region string) (func(context.Context) (blob.Credentials, error), error) {
	cfg, err := config.LoadDefaultConfig(ctx, config.WithDefaultRegion(region),
		config.WithCredentialsCacheOptions(func(o *aws.CredentialsCacheOptions) { o.ExpiryWindow = renewBefore }))
	if err != nil {
		return nil, fmt.Errorf("load the AWS configuration: %w", err)
	}
	return func(ctx context.Context) (blob.Credentials, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		key, err := cfg.Credentials.Retrieve(ctx)
		return blob.Credentials{AccessKeyID: key.AccessKeyID, SecretAccessKey: key.SecretAccessKey, SessionToken: key.SessionToken}, err
	}, nil
}
