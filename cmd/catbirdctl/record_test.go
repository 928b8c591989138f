package main

import (
	"bytes"
	"os"
	"strings"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/server/config"
	"catbird/test/fakes3"
	"catbird/test/harness"
	"catbird/test/servers"
)

func TestCommandsWarnUnlessTheRecordIsSafe(t *testing.T) {
	t.Parallel()
	inRedis := func(appendOnly string) func(*testing.T) harness.Option {
		return func(t *testing.T) harness.Option {
			redis, err := servers.StartRedisWith("--appendonly", appendOnly)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(redis.Close)
			return harness.InCluster("a", redis.URL())
		}
	}
	for name, c := range map[string]struct {
		place   func(*testing.T) harness.Option
		warning string
	}{
		"Redis with persistence":    {inRedis("yes"), ""},
		"Redis without persistence": {inRedis("no"), "appendonly"},
		"no place":                  {func(*testing.T) harness.Option { return func(*config.Config) {} }, "no place"},
		"the bucket of another database": {func(t *testing.T) harness.Option {
			bucket := fakes3.Start(t)
			bucket.Set(persistence.UploadKey(conversation.NewUploadID()), "x", time.Now())
			return func(c *config.Config) {
				a := &c.Attachments
				a.S3Bucket, a.S3Endpoint, a.S3AccessKeyID, a.S3SecretAccessKey = fakes3.Name, bucket.URL, "id", "secret"
			}
		}, "S3_BUCKET"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			node := harness.Start(t, harness.Postgres(servers.Postgres(t)), harness.DataDir(os.DevNull), c.place(t),
				func(c *config.Config) { c.Cluster.Secret = harness.ClusterSecret })
			for _, command := range []string{"ban did:plc:a", "unban did:plc:a", "disallow did:plc:a", "erase did:plc:a --yes"} {
				var out, warning bytes.Buffer
				args := append(strings.Fields(command), "--node", "https://"+node.InternalAddr(), "--secret", harness.ClusterSecret)
				code := run(args, streams{out: &out, err: &warning}, func(int) {})
				if code != exitOK || !strings.Contains(warning.String(), c.warning) || strings.Contains(warning.String(), "restore") != (c.warning != "") {
					t.Errorf("%s: exit code %d and %q, want the warning %q", command, code, &warning, c.warning)
				}
			}
			_, _, health := harness.Get(t, node.URL+"/health")
			_, _, metrics := harness.Get(t, node.URL+"/metrics")
			if unsafe := c.warning != ""; strings.Contains(health, "a restore could undo") != unsafe ||
				strings.Contains(metrics, `restore_problems{kind="record_unsaved"} 0`) == unsafe {
				t.Errorf("the health or the metric is wrong: %s", health)
			}
		})
	}
}
