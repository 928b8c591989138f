package main

import (
	"regexp"
	"testing"

	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/servers"
)

func TestJobsShowTheirLastResult(t *testing.T) {
	url := servers.Postgres(t)
	n := startModerated(t, harness.Postgres(url), func(c *config.Config) { c.Cluster.Secret = harness.ClusterSecret })
	t.Setenv("CLUSTER_SECRET", harness.ClusterSecret)
	await := func(pattern string, args ...string) {
		t.Helper()
		harness.Await(t, pattern, func() bool {
			code, out, _ := runTool(t, append(args, "jobs", "--node=https://"+n.InternalAddr())...)
			return code == exitOK && regexp.MustCompile("(?m)"+pattern).MatchString(out)
		})
	}
	const ran = ` measure_storage +50ms +20\S+Z +\S+s +`
	await(ran + "ok$")
	await(` delete_abandoned_conversations +1h0m0s on one node +- +- +-$`)

	execPostgres(t, url, "ALTER TABLE catbird_upload_bytes RENAME TO hidden")
	await(ran + "failed: .*catbird_upload_bytes")
	await(`"error": ?".*catbird_upload_bytes`, "--json")
	execPostgres(t, url, "ALTER TABLE hidden RENAME TO catbird_upload_bytes")
	await(ran + "ok$")
}
