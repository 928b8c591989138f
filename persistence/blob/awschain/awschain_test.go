package awschain_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"catbird/persistence/blob"
	"catbird/persistence/blob/awschain"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// isolate hides the machine's AWS settings, and turns the lookup of instance metadata off. It returns a token's file.
func isolate(t *testing.T) string {
	t.Helper()
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	dir := t.TempDir()
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_CONFIG_FILE", filepath.Join(dir, "none"))
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", filepath.Join(dir, "none"))
	token := filepath.Join(dir, "token")
	if err := os.WriteFile(token, []byte("pod-token"), 0o600); err != nil {
		t.Fatal(err)
	}
	return token
}

func openBucket(t *testing.T) *blob.S3 {
	t.Helper()
	source, err := awschain.Load(t.Context(), "eu-west-1")
	if err != nil {
		t.Fatal(err)
	}
	bucket, err := blob.OpenS3(blob.S3Config{Bucket: "files", Endpoint: "http://127.0.0.1:1", Credentials: source}) // it only signs
	if err != nil {
		t.Fatal(err)
	}
	return bucket
}

func TestCredentialsOfAPodAreRenewedAndCached(t *testing.T) {
	for name, c := range map[string]struct {
		configure func(t *testing.T, endpoint, tokenFile string)
		token     func(*http.Request) string
		response  string
	}{
		"IRSA": {
			func(t *testing.T, endpoint, tokenFile string) {
				t.Setenv("AWS_ENDPOINT_URL_STS", endpoint)
				t.Setenv("AWS_ROLE_ARN", "arn:aws:iam::123456789012:role/catbird")
				t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", tokenFile)
			},
			func(r *http.Request) string { return r.FormValue("WebIdentityToken") },
			`<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>key%[1]d</AccessKeyId>
			<SecretAccessKey>secret</SecretAccessKey><SessionToken>session%[1]d</SessionToken><Expiration>%[2]s</Expiration>
			</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`,
		},
		"Pod Identity": {
			func(t *testing.T, endpoint, tokenFile string) {
				t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", endpoint)
				t.Setenv("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", tokenFile)
			},
			func(r *http.Request) string { return r.Header.Get("Authorization") },
			`{"AccessKeyId": "key%[1]d", "SecretAccessKey": "secret", "Token": "session%[1]d", "Expiration": "%[2]s"}`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			var issued atomic.Int64
			service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if c.token(r) != "pod-token" {
					http.Error(w, "wrong token", http.StatusForbidden)
					return
				}
				n, life := issued.Add(1), time.Hour
				if n == 1 {
					life = 9 * time.Minute // less than the life of an upload's URL
				}
				fmt.Fprintf(w, c.response, n, time.Now().Add(life).UTC().Format(time.RFC3339))
			}))
			defer service.Close()
			c.configure(t, service.URL, isolate(t))
			bucket := openBucket(t)
			for _, want := range []string{"1", "2", "2"} {
				signed, err := bucket.SignGet(t.Context(), "a", time.Minute)
				if err != nil {
					t.Fatal(err)
				}
				u, err := url.Parse(signed)
				if err != nil || u.Query().Get("X-Amz-Security-Token") != "session"+want || !strings.HasPrefix(u.Query().Get("X-Amz-Credential"), "key"+want+"/") {
					t.Fatalf("%s is not signed with credentials %s", signed, want)
				}
			}
		})
	}
}

func TestMissingCredentialsAreAnError(t *testing.T) {
	isolate(t)
	if _, err := openBucket(t).SignGet(t.Context(), "a", time.Minute); err == nil || !strings.Contains(err.Error(), blob.ErrNoCredentials.Error()) {
		t.Errorf("err = %v", err)
	}
}
