package config

import (
	"fmt"
	"maps"
	"reflect"
	"testing"
)

func TestValuesAsSecretStoresWriteThem(t *testing.T) {
	plain := map[string]string{
		"DATABASE_URL": "postgresql://catbird:secret@db/postgres", "REDIS_URL": "redis://redis", "CLUSTER_SECRET": validSecret,
		"SERVICE_DID": "did:web:chat.test", "NODE_NAME": "a", "LEASE_TTL": "7s", "SERVER_PORT": "9000", "LOG_FORMAT": "text",
		"PRIVATE_SERVICE": "true", "OPERATOR_CONTACT": "Alice", "GOSSIP_JOIN": "a:1,b:2", "DATA_DIR": "/nowhere",
	}
	want, err := loadVars(maps.Clone(plain))
	if err != nil {
		t.Fatal(err)
	}
	for _, form := range []string{"%s\n", "%s\r\n", " %s\t", "\ufeff%s", `"%s"`, "'%s'\r", "%s\u00a0"} {
		vars := map[string]string{}
		for name, value := range plain {
			vars[name] = fmt.Sprintf(form, value)
			t.Setenv(name, vars[name])
		}
		fromFile, fileErr := loadVars(vars)
		got, err := load(t)
		if err != nil || fileErr != nil || !reflect.DeepEqual(got, want) || !reflect.DeepEqual(fromFile, want) {
			t.Errorf("%q: got %+v, %v, and from a file %+v, %v", form, got, err, fromFile, fileErr)
		}
	}
}

func TestWholeLineAsAValue(t *testing.T) {
	for _, name := range Vars() {
		_, err := cleanVariable(name, name+"="+hidden)
		expectError(t, name, err, "only the value")
	}
	expectErrors(t, map[string]string{
		"DATABASE_URL=DATABASE_URL=postgresql://a:hunter2@db/x":          "only the value",
		"DATABASE_URL=export DATABASE_URL='postgresql://a:hunter2@db/x'": "only the value",
		"DATABASE_URL=POSTGRES_URL=postgresql://a:hunter2@db/x":          "only the URL",
		`S3_SECRET_ACCESS_KEY="S3_SECRET_ACCESS_KEY: hunter2"`:           "only the value",
		"OPERATOR_CONTACT=IRC: alice":                                    "",
	})
}

// During a rolling upgrade, nodes of the last release use the same values.
func TestSharedSecretsKeepTheirKeys(t *testing.T) {
	const stored = validSecret + "\n"
	c, err := loadVars(map[string]string{"CLUSTER_SECRET": stored, "DEV_TOKENS": "true", "JWT_SECRET": stored})
	got, _ := c.Cluster.GossipKeys()
	want, _ := Cluster{Secret: stored}.GossipKeys()
	if err != nil || c.Auth.JWTSecret != stored || len(got) != 1 || !reflect.DeepEqual(got, want) {
		t.Errorf("a key has changed: %v", err)
	}
}

func TestListsOnSeveralLines(t *testing.T) {
	c, err := loadVars(ParseEnvFile("CORS_ORIGINS=\"https://a.test,\r\n  https://b.test\n  https://c.test\"\n"))
	if got := fmt.Sprint(c.Server.CORSOrigins); err != nil || got != "[https://a.test https://b.test https://c.test]" {
		t.Errorf("got %s, %v", got, err)
	}
	t.Setenv(ownEnvironment, "1")
	t.Setenv("ALLOWED_ACCOUNTS", "did:plc:a,")
	expectError(t, "the first line of a list", CheckEnvironment(), "around the whole list")
}

func TestLinesThatWouldBeLost(t *testing.T) {
	for text, want := range map[string]string{
		"ALLOWED_ACCOUNTS=did:plc:a,\n  did:plc:b\n":        "line 2 is not NAME=value",
		"ALLOWED_ACCOUNTS=did:plc:a,\n":                     "ends with a comma",
		"CLUSTER_SECRET=abc\nhunter2+/==\n":                 "line 2 is not NAME=value",
		"\ufeffPRIVATE_SERVICE=true\n":                      "without BOM",
		"\xff\xfeA\x00=\x00":                                "UTF-16",
		"PRIVATE_SERVICE: true\n":                           "PRIVATE_SERVICE=value",
		"\ufeff# Catbird\r\n\r\nPRIVATE_SERVICE = true\r\n": "",
		"ALLOWED_ACCOUNTS=did:plc:a,\\\n  did:plc:b\n":      "",
	} {
		_, err := CheckEnvFile(text)
		expectError(t, text, err, want)
	}
}
