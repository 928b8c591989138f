package config

import (
	"strings"
	"testing"
)

func TestAttachmentSettings(t *testing.T) {
	for setting, want := range map[string]string{
		"S3_ENDPOINT= https://s3.example/\r": "", "S3_ENDPOINT=https://{bucket}.s3.example": "", "S3_BUCKET=files\n": "",
		"S3_ENDPOINT=s3.example": "S3_ENDPOINT:", "S3_PUBLIC_ENDPOINT=https://a:hunter2@s3.example": "S3_PUBLIC_ENDPOINT:",
		"S3_BUCKET=s3://files": "S3_BUCKET:", "S3_BUCKET=": "S3_BUCKET:", "S3_REGION=a/b": "S3_REGION:",
		"S3_ACCESS_KEY_ID=": "S3_ACCESS_KEY_ID:", "S3_SECRET_ACCESS_KEY= ": "S3_SECRET_ACCESS_KEY:",
		"S3_SESSION_TOKEN=hunter2": "", "S3_AWS_CREDENTIALS=true": "S3_AWS_CREDENTIALS:",
		"MAX_UPLOAD_BYTES=0": "MAX_UPLOAD_BYTES:", "UPLOAD_QUOTA_BYTES=-1": "UPLOAD_QUOTA_BYTES:",
		"UPLOAD_TOTAL_BYTES=0": "", "UPLOAD_TOTAL_BYTES=-1": "UPLOAD_TOTAL_BYTES:", "UPLOAD_RESERVE_BYTES=-1": "UPLOAD_RESERVE_BYTES:",
	} {
		t.Run(setting, func(t *testing.T) {
			for _, s := range []string{"SERVICE_DID=did:web:a", "S3_BUCKET=files", "S3_ENDPOINT=http://127.0.0.1:1", "S3_ACCESS_KEY_ID=a", "S3_SECRET_ACCESS_KEY=b", setting} {
				name, value, _ := strings.Cut(s, "=")
				t.Setenv(name, value)
			}
			_, err := load(t)
			if (err == nil) != (want == "") || err != nil && (!strings.HasPrefix(err.Error(), want) || strings.Contains(err.Error(), "hunter2")) {
				t.Errorf("err = %v, want %q", err, want)
			}
		})
	}
}
