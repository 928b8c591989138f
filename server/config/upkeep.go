package config

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"filippo.io/age"

	"catbird/internal/disk"
)

// Alerts configures where catbirdctl status --notify reports to. A node only validates these settings.
type Alerts struct {
	URL       Secret `name:"alert-url" env:"ALERT_URL" help:"URL that receives a POST when a check finds a new problem or report, and when a problem ends: an ntfy topic, or a webhook of a chat."`
	Heartbeat Secret `name:"heartbeat-url" env:"HEARTBEAT_URL" help:"URL that receives a GET after each daily check that finds no problem. An open report counts only without ALERT_URL. Use a service that alerts you when these stop."`
}

// Check returns an error that names the first invalid setting, or nil.
func (a *Alerts) Check() error {
	return cmp.Or(trimURL("ALERT_URL", &a.URL), trimURL("HEARTBEAT_URL", &a.Heartbeat))
}

func trimURL(name string, v *Secret) error {
	*v = Secret(strings.TrimSpace(v.Reveal()))
	return checkHTTPURL(name, v.Reveal())
}

// Backups configures catbird-server backup --auto. A node only validates these settings.
type Backups struct {
	Dir        string `name:"backup-dir" env:"BACKUP_DIR" default:"/var/backups/catbird" help:"Directory of the nightly backups of the embedded database."`
	Days       int    `name:"backup-days" env:"BACKUP_DAYS" default:"7" help:"For how many days nightly backups are kept. Days without a backup do not count. 0 turns them off."`
	Files      Switch `name:"backup-files" env:"BACKUP_FILES" default:"true" help:"Include the files of messages in nightly backups."`
	ShareFiles Switch `name:"backup-share-files" env:"BACKUP_SHARE_FILES" default:"false" help:"Store each file once for all nightly backups, in the folder nightly-files beside them. A backup is then complete only with that folder. New installations turn this on."`
	SameDisk   Switch `name:"backup-same-disk" env:"BACKUP_SAME_DISK" default:"false" help:"Accept nightly backups on the disk of the data, because you copy them elsewhere yourself. Otherwise catbirdctl status reports them as a problem, unless they are copied to a bucket."`

	PublicKey         string `name:"backup-public-key" env:"BACKUP_PUBLIC_KEY" help:"Public key, age1…, with which the copies in BACKUP_S3_BUCKET are encrypted. catbirdctl backup-key creates one."`
	S3Bucket          string `name:"backup-s3-bucket" env:"BACKUP_S3_BUCKET" help:"Bucket that receives an encrypted copy of each nightly backup. Needs BACKUP_PUBLIC_KEY and an access key."`
	S3Endpoint        string `name:"backup-s3-endpoint" env:"BACKUP_S3_ENDPOINT" help:"Origin of its service, in the form of S3_ENDPOINT. If empty, Amazon S3."`
	S3Region          string `name:"backup-s3-region" env:"BACKUP_S3_REGION" default:"us-east-1" help:"Region of that bucket."`
	S3AccessKeyID     string `name:"backup-s3-access-key-id" env:"BACKUP_S3_ACCESS_KEY_ID" help:"Access key that may list that bucket and read, write and delete its objects."`
	S3SecretAccessKey Secret `name:"backup-s3-secret-access-key" env:"BACKUP_S3_SECRET_ACCESS_KEY" help:"Secret of that access key."`
}

const maxBackupDays = 3650

// Check returns an error that names the first invalid setting, or nil. files are the settings of the store for files.
func (b *Backups) Check(files Attachments) error {
	for _, v := range []*string{&b.Dir, &b.PublicKey, &b.S3Bucket, &b.S3Endpoint, &b.S3Region, &b.S3AccessKeyID, (*string)(&b.S3SecretAccessKey)} {
		*v = strings.TrimSpace(*v)
	}
	b.S3Endpoint = strings.TrimRight(b.S3Endpoint, "/")
	if err := checkRange("BACKUP_DAYS", b.Days, 0, maxBackupDays); err != nil {
		return err
	}
	if b.PublicKey != "" {
		if _, err := b.Recipient(); err != nil {
			return err
		}
	}
	switch {
	case b.S3Bucket == "" && b.S3Endpoint+b.PublicKey != "":
		return errors.New("BACKUP_S3_BUCKET: is required with BACKUP_S3_ENDPOINT or BACKUP_PUBLIC_KEY; only the copies in a bucket are encrypted")
	case b.S3Bucket == "":
		return nil
	case !bucketName.MatchString(b.S3Bucket):
		// The error omits the value, which may be a URL with an access key.
		return errors.New("BACKUP_S3_BUCKET: must be the name of a bucket, such as catbird-backups")
	case b.S3Bucket == files.S3Bucket && b.S3Endpoint == files.S3Endpoint:
		return errors.New("BACKUP_S3_BUCKET: must be another bucket than S3_BUCKET")
	case !regionName.MatchString(b.S3Region):
		return fmt.Errorf("BACKUP_S3_REGION: %q is not a region such as us-east-1", b.S3Region)
	case b.PublicKey == "":
		return errors.New("BACKUP_PUBLIC_KEY: is required with BACKUP_S3_BUCKET; catbirdctl backup-key creates one")
	case b.S3AccessKeyID == "":
		return errors.New("BACKUP_S3_ACCESS_KEY_ID: is required with BACKUP_S3_BUCKET")
	case b.S3SecretAccessKey == "":
		return errors.New("BACKUP_S3_SECRET_ACCESS_KEY: is required with BACKUP_S3_BUCKET")
	}
	return checkEndpoint("BACKUP_S3_ENDPOINT", b.S3Endpoint)
}

// AtRisk reports whether the failure of one disk would lose both the data in dataDir and all its nightly backups, and
// the operator has not accepted that.
func (b *Backups) AtRisk(dataDir string) bool {
	return b.Days > 0 && b.S3Bucket == "" && !bool(b.SameDisk) && disk.Same(b.Dir, dataDir)
}

// Recipient parses BACKUP_PUBLIC_KEY. The error does not contain the value, which may be the secret key.
func (b *Backups) Recipient() (age.Recipient, error) {
	if strings.Contains(strings.ToUpper(b.PublicKey), "AGE-SECRET-KEY") {
		return nil, errors.New("BACKUP_PUBLIC_KEY: is the secret key, which must not stay on this machine; use the public key, age1…")
	}
	//nolint:staticcheck // Both X25519 and post-quantum keys are valid.
	found, err := age.ParseRecipients(strings.NewReader(b.PublicKey))
	if err != nil || len(found) != 1 {
		return nil, errors.New("BACKUP_PUBLIC_KEY: is not a public key of the form age1…; catbirdctl backup-key creates one")
	}
	return found[0], nil
}

func (c *Config) validateUpkeep() error {
	return cmp.Or(c.Alerts.Check(), c.Backups.Check(c.Attachments))
}
