package config

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// Attachments selects where the files of messages are stored, and limits them.
type Attachments struct {
	MaxUploadBytes    int64 `name:"max-upload-bytes" env:"MAX_UPLOAD_BYTES" default:"52428800" help:"Maximum size of one file in bytes, before encryption."`
	QuotaBytes        int64 `name:"upload-quota-bytes" env:"UPLOAD_QUOTA_BYTES" default:"5368709120" help:"Maximum total size in bytes of the stored files of one account."`
	HistoryQuotaBytes int64 `name:"history-quota-bytes" env:"HISTORY_QUOTA_BYTES" default:"268435456" help:"Maximum total size in bytes of the encrypted backups that one account's devices keep of their messages. 0 turns them off."`
	TotalBytes        int64 `name:"upload-total-bytes" env:"UPLOAD_TOTAL_BYTES" default:"0" help:"Maximum total size in bytes of the stored files of all accounts. 0 means no limit."`
	ReserveBytes      int64 `name:"upload-reserve-bytes" env:"UPLOAD_RESERVE_BYTES" default:"0" help:"Bytes that uploads to DATA_DIR leave free on its disk. 0 means a fifth of the disk, and at most 1 GiB."`

	S3Bucket          string `name:"s3-bucket" env:"S3_BUCKET" help:"Bucket for files, which nothing else may use. If empty, a single node stores them in DATA_DIR, and a cluster refuses uploads."`
	S3Endpoint        string `name:"s3-endpoint" env:"S3_ENDPOINT" help:"Origin of the S3-compatible service, such as https://s3.example.org or https://{bucket}.s3.example.org. If empty, Amazon S3."`
	S3PublicEndpoint  string `name:"s3-public-endpoint" env:"S3_PUBLIC_ENDPOINT" help:"Origin at which clients reach that service. If empty, S3_ENDPOINT."`
	S3Region          string `name:"s3-region" env:"S3_REGION" default:"us-east-1" help:"Region of the bucket."`
	S3AccessKeyID     string `name:"s3-access-key-id" env:"S3_ACCESS_KEY_ID" help:"Access key that may list the bucket and read, write and delete its objects. Required with S3_BUCKET, unless S3_AWS_CREDENTIALS is set."`
	S3SecretAccessKey Secret `name:"s3-secret-access-key" env:"S3_SECRET_ACCESS_KEY" help:"Secret of that access key."`
	S3SessionToken    Secret `name:"s3-session-token" env:"S3_SESSION_TOKEN" help:"Session token of that access key, if it is temporary."`
	S3AWSCredentials  Switch `name:"s3-aws-credentials" env:"S3_AWS_CREDENTIALS" default:"false" help:"Instead of an access key, find and renew credentials as AWS's tools do: from the AWS_ variables, IRSA, EKS Pod Identity or the instance's role."`
}

const (
	// maxUploadBytes leaves room below the 5 GiB that S3 accepts in one request.
	maxUploadBytes = 4 << 30
	maxQuotaBytes  = 1 << 50
)

var (
	bucketName = regexp.MustCompile(`^[A-Za-z0-9][\w.-]{1,61}[A-Za-z0-9]$`)
	regionName = regexp.MustCompile(`^[\w-]{0,63}$`)
)

// trim removes what copying a value often adds: white space, and a slash after an origin.
func (a *Attachments) trim() {
	for _, v := range []*string{&a.S3Bucket, &a.S3Region, &a.S3AccessKeyID, (*string)(&a.S3SecretAccessKey), (*string)(&a.S3SessionToken)} {
		*v = strings.TrimSpace(*v)
	}
	for _, v := range []*string{&a.S3Endpoint, &a.S3PublicEndpoint} {
		*v = strings.TrimRight(strings.TrimSpace(*v), "/")
	}
}

func (c *Config) validateAttachments() error {
	a := c.Attachments
	return cmp.Or(
		checkBytes("MAX_UPLOAD_BYTES", a.MaxUploadBytes, 1, maxUploadBytes),
		checkBytes("UPLOAD_QUOTA_BYTES", a.QuotaBytes, 1, maxQuotaBytes),
		checkBytes("HISTORY_QUOTA_BYTES", a.HistoryQuotaBytes, 0, maxQuotaBytes),
		checkBytes("UPLOAD_TOTAL_BYTES", a.TotalBytes, 0, maxQuotaBytes),
		checkBytes("UPLOAD_RESERVE_BYTES", a.ReserveBytes, 0, maxQuotaBytes),
		a.checkS3(),
	)
}

func (a *Attachments) checkS3() error {
	switch {
	case a.S3Bucket == "" && a.S3Endpoint+a.S3PublicEndpoint != "":
		return errors.New("S3_BUCKET: is required with S3_ENDPOINT or S3_PUBLIC_ENDPOINT")
	case a.S3Bucket == "":
		return nil
	case !bucketName.MatchString(a.S3Bucket):
		// The error omits the value, which may be a URL with an access key.
		return errors.New("S3_BUCKET: must be the name of a bucket, such as catbird-files")
	case !regionName.MatchString(a.S3Region):
		return fmt.Errorf("S3_REGION: %q is not a region such as us-east-1", a.S3Region)
	case bool(a.S3AWSCredentials):
		if a.S3AccessKeyID != "" || a.S3SecretAccessKey != "" || a.S3SessionToken != "" {
			return errors.New("S3_AWS_CREDENTIALS: cannot be combined with S3_ACCESS_KEY_ID, S3_SECRET_ACCESS_KEY or S3_SESSION_TOKEN")
		}
	case a.S3AccessKeyID == "":
		return errors.New("S3_ACCESS_KEY_ID: is required with S3_BUCKET, unless S3_AWS_CREDENTIALS is set")
	case a.S3SecretAccessKey == "":
		return errors.New("S3_SECRET_ACCESS_KEY: is required with S3_BUCKET")
	}
	return cmp.Or(checkEndpoint("S3_ENDPOINT", a.S3Endpoint), checkEndpoint("S3_PUBLIC_ENDPOINT", a.S3PublicEndpoint))
}

// checkEndpoint checks the origin of an S3 service. The error does not contain it, because it may include a password.
func checkEndpoint(name, v string) error {
	v = strings.ToLower(strings.Replace(v, "://{bucket}.", "://", 1))
	if v != "" && (!isOrigin(v) || !strings.HasPrefix(v, "https:") && !strings.HasPrefix(v, "http:")) {
		return fmt.Errorf("%s: must be an origin such as https://s3.example.org, without a path", name)
	}
	return nil
}

func checkBytes(name string, v, low, high int64) error {
	if v < low || v > high {
		return fmt.Errorf("%s: %d is not between %d and %d", name, v, low, high)
	}
	return nil
}

// CheckFiles checks only the settings of the store for files.
func (c *Config) CheckFiles() error {
	c.Attachments.trim()
	return c.Attachments.checkS3()
}
