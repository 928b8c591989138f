package config

import (
	"encoding/base64"
	"os"
	"strings"
	"testing"
)

func TestConnectionStrings(t *testing.T) {
	for text, valid := range map[string]bool{
		"postgresql://u:hunter2@a,b/d?sslmode=require":        true,
		"host=db dbname=catbird password=hunter2":             true,
		" host = db\tport=5432\n":                             true,
		`host=/run/postgresql password='hunter2 \' \\ x://y'`: true,
		`password=hunter2://\ password=x user=''`:             true,
		"host=db options='-c search_path=chat' password=":     true,
		" ":                                    false,
		"hunter2":                              false,
		"host=db password='hunter2":            false,
		"password=a hunter2 host=db":           false,
		"user= password=hunter2":               false,
		"host=db;Password=hunter2":             false,
		"jdbc:postgresql://h?password=hunter2": false,
		"u:hunter2@h/d?sslmode=require":        false,
	} {
		t.Setenv("DATABASE_URL", text)
		c, err := load(t)
		switch {
		case valid && (err != nil || c.Embedded()):
			t.Errorf("%q: err = %v, embedded = %v", text, err, c.Embedded())
		case !valid && (err == nil || !strings.HasPrefix(err.Error(), "DATABASE_URL:") || strings.Contains(err.Error(), "hunter2")):
			t.Errorf("%q: err = %v, want one that names the variable and omits the password", text, err)
		}
	}
}

func TestWebhookSecrets(t *testing.T) {
	key := func(size int) string { return base64.StdEncoding.EncodeToString(make([]byte, size)) }
	t.Setenv("PUSH_WEBHOOK_URL", "http://127.0.0.1/push")
	for secret, valid := range map[string]bool{
		key(32): true, "whsec_" + key(24): true, "whsec_" + key(64): true,
		key(31): false, "whsec_" + key(23): false, "whsec_": false, "whsk_" + key(32): false,
	} {
		t.Setenv("PUSH_WEBHOOK_SECRET", secret)
		if _, err := load(t); (err == nil) != valid {
			t.Errorf("%q: err = %v, want valid = %v", secret, err, valid)
		}
	}
}

func TestDataDirWithStrayCharacters(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, dir := range []string{"data\r", "data ", `"data"`} {
		t.Setenv("DATA_DIR", dir)
		if c, err := load(t); err != nil || c.Database.DataDir != "data" {
			t.Errorf("%q: got %q, %v; want data", dir, c.Database.DataDir, err)
		}
		if _, err := load(t, "--data-dir", dir); err == nil || !strings.HasPrefix(err.Error(), "DATA_DIR:") {
			t.Errorf("%q as a flag: err = %v, want one that names DATA_DIR", dir, err)
		}
		t.Setenv("DATA_DIR", dir)
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		if c, err := load(t); err != nil || c.Database.DataDir != dir {
			t.Errorf("%q, which exists: got %q, %v", dir, c.Database.DataDir, err)
		}
	}
}
