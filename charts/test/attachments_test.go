package charttest

import (
	"strings"
	"testing"

	"catbird/charts/test/chart"
)

const bucketConfig = "config: {SERVICE_DID: 'did:web:a', S3_BUCKET: files, S3_ACCESS_KEY_ID: id, UPLOAD_QUOTA_BYTES: 21474836480}\n"

func TestBucketSettings(t *testing.T) {
	for _, secret := range []string{"{value: hunter2}", "{existingSecret: mine}"} {
		set := renderNodes(t, bucketConfig+"s3Secret: "+secret, "catbird")
		if v := set.variables; v["S3_BUCKET"] != "files" || v["UPLOAD_QUOTA_BYTES"] != "21474836480" || set.from["S3_SECRET_ACCESS_KEY"] == "" {
			t.Errorf("%s: variables %v, from %v", secret, v, set.from)
		}
	}
	const role = "config: {SERVICE_DID: 'did:web:a', S3_BUCKET: files, S3_AWS_CREDENTIALS: true}\n"
	if set := renderNodes(t, role, "catbird"); set.variables["S3_AWS_CREDENTIALS"] != "true" || set.from["S3_SECRET_ACCESS_KEY"] != "" {
		t.Errorf("with a role: variables %v, from %v", set.variables, set.from)
	}
	for text, want := range map[string]string{
		role + "s3Secret: {value: a}": "cannot be combined",
		bucketConfig:                  "s3Secret: set existingSecret or value",
		"config: {SERVICE_DID: 'did:web:a', S3_BUCKET: files}": "config.S3_ACCESS_KEY_ID",
		"s3Secret: {value: a, existingSecret: b}":              "s3Secret: set either",
	} {
		if _, err := openChart(t).Render(parseValues(t, text), chart.Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: err = %v, want %s", text, err, want)
		}
	}
}

func TestFilesOnTheVolumeHaveARoute(t *testing.T) {
	const embedded = "replicas: 1\nredis: {enabled: false}\ndatabase: {embedded: {enabled: true}}\n"
	for _, route := range []string{"ingress: {enabled: true, hosts: [a.example]}\n", "httpRoute: {enabled: true, parentRefs: [{name: a}]}\n"} {
		for text, want := range map[string]bool{"": false, embedded: true, embedded + bucketConfig + "s3Secret: {value: a}": false} {
			release, err := openChart(t).Render(parseValues(t, route+text), chart.Options{})
			if err != nil {
				t.Fatal(err)
			}
			var rendered strings.Builder
			for _, o := range release.Objects {
				rendered.Write(o.Text)
			}
			if got := strings.Contains(rendered.String(), "/blobs"); got != want {
				t.Errorf("%s%s: /blobs is routed: %v", route, text, got)
			}
		}
	}
}

func TestQuotaFitsTheVolume(t *testing.T) {
	const embedded = "replicas: 1\nredis: {enabled: false}\n"
	const volume = "database: {embedded: {enabled: true}}\n"
	for text, want := range map[string]string{
		volume: "134217728",
		"database: {embedded: {enabled: true, size: 1.6G}}":                                                         "200000000",
		"database: {embedded: {enabled: true, size: 1Ti}}":                                                          "5368709120",
		volume + "config: {SERVICE_DID: 'did:web:a', UPLOAD_QUOTA_BYTES: 700000}":                                   "700000",
		volume + "extraEnvFrom: [{secretRef: {name: mine}}]":                                                        "",
		volume + "config: {SERVICE_DID: 'did:web:a', S3_BUCKET: files, S3_ACCESS_KEY_ID: id}\ns3Secret: {value: a}": "",
	} {
		if got := renderNodes(t, embedded+text, "catbird").variables["UPLOAD_QUOTA_BYTES"]; got != want {
			t.Errorf("%s: UPLOAD_QUOTA_BYTES = %q, want %q", text, got, want)
		}
	}
}

func TestComposeHasABucket(t *testing.T) {
	p := loadCompose(t)
	s3 := p.Services["seaweedfs"]
	for name, s := range nodeServices(p) {
		env := s.Environment
		if *env["S3_ACCESS_KEY_ID"] != *s3.Environment["AWS_ACCESS_KEY_ID"] || *env["S3_SECRET_ACCESS_KEY"] != *s3.Environment["AWS_SECRET_ACCESS_KEY"] {
			t.Errorf("%s has another key than SeaweedFS", name)
		}
		if *env["S3_PUBLIC_ENDPOINT"] != "http://127.0.0.1:"+s3.Ports[0].Published || !strings.Contains(s3.Command[0], "-name "+*env["S3_BUCKET"]) {
			t.Errorf("%s names a port that is not published, or a bucket that is not created", name)
		}
	}
}
