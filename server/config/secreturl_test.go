package config

import "testing"

func TestPasswordsWithDelimiters(t *testing.T) {
	expectErrors(t, map[string]string{
		"DATABASE_URL=postgresql://catbird:abc@hunter2@db/x":          "write @ as %40",
		"DATABASE_URL=postgresql://catbird:hunter2/abc@db/x":          "/ as %2F",
		"DATABASE_URL=postgresql://catbird:123/hunter2@db/x":          "/ as %2F",
		"DATABASE_URL=postgresql://catbird:hunter2%zz@db/x":           "% as %25",
		"DATABASE_URL=postgresql://catbird:abc hunter2@db/x":          "a space as %20",
		"DATABASE_URL=postgresql://db?password=abc@hunter2":           "%40",
		"DATABASE_URL=postgresql://catbird:hunter2/x":                 "port that is not a number",
		"DATABASE_URL=host=db password=abc hunter2":                   "DATABASE_URL",
		"DATABASE_URL=catbird:hunter2@db/x":                           "DATABASE_URL",
		"DATABASE_URL=postgresql://catbird:abc%40def@db/x":            "",
		"DATABASE_URL=postgresql://u:p@[::1]:5432,db:5433/x?user=a@b": "",
		"REDIS_URL=redis://:123/hunter2@redis":                        "/ as %2F",
		"REDIS_URL=redis://:abc#hunter2@redis":                        "# as %23",
		"REDIS_URL=redis://:abc@def@redis/0":                          "",
		"PUSH_WEBHOOK_URL=https://user:123/hunter2@push.test/":        "/ as %2F",
		"ALERT_URL=https://user:hunter2?@ntfy.test/":                  "? as %3F",
		"ALERT_URL=https://chat.test/@alice":                          "",
		"PUBLIC_URL=https://user:hunter2@chat.test":                   "without credentials",
		"PLC_URL=https://user:hunter2@plc.test/?":                     "PLC_URL",
		"S3_ENDPOINT=https://id:hunter2@s3.test":                      "S3_",
		"S3_BUCKET=s3://id:hunter2@files":                             "name of a bucket",
		"CLUSTER_SECRET=hunter2":                                      "CLUSTER_SECRET",
		"BACKUP_PUBLIC_KEY=AGE-SECRET-KEY-hunter2":                    "BACKUP_PUBLIC_KEY",
		"LOG_FORMAT=json\nJWT_SECRET=hunter2":                         "close the quote",
	})
}

func TestPasswordsInOtherPartsOfAURL(t *testing.T) {
	const want = "the password is part of another value"
	expectErrors(t, map[string]string{
		"DATABASE_URL=postgresql://db/x&user=a&password=hunter2": want,
		"DATABASE_URL=postgresql://db/x;user=a;password=hunter2": want,
		"DATABASE_URL=postgresql://db;Pwd=hunter2":               want,
		"DATABASE_URL=postgresql://db/x password=hunter2":        want,
		"DATABASE_URL=postgresql://db/x?user=a;password=hunter2": want,
		"DATABASE_URL=postgresql://db/x?user=a?password=hunter2": want,
		"DATABASE_URL=postgresql://db;password=hunter2@a":        "%40",
		"DATABASE_URL=postgresql://db/x?user=a&password=b":       "",
		"DATABASE_URL=postgresql://db/x?sslpassword=password=":   "",
		"DATABASE_URL=postgresql://a:password=@db/x":             "",
		"REDIS_URL=redis://redis/0&password=hunter2":             want,
		"REDIS_URL=redis://:password=@redis/0":                   "",
	})
}

func TestTraceHeadersAreCheckedBeforeTheSDKPrintsThem(t *testing.T) {
	for headers, want := range map[string]string{"Authorization=Bearer%20hunter2,a=b": "", "Authorization: Bearer hunter2": "must be pairs", "a=hunter2%": "%25"} {
		t.Setenv("OTEL_EXPORTER_OTLP_HEADERS", headers)
		expectErrors(t, map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:4318": want})
	}
}
