package server_test

import (
	"context"
	"strings"
	"testing"

	"catbird/server"
	"catbird/test/harness"
	"catbird/test/servers"
)

func TestWrongDatabaseStopsTheStart(t *testing.T) {
	url := servers.Postgres(t)
	for name, c := range map[string]struct{ url, want string }{
		"UnknownDatabase": {strings.Replace(url, "/catbird_test_", "/unknown_", 1), "createdb"},
		"TransactionMode": {servers.PgBouncer(t, url, "pool_mode = transaction"), "pool_mode = session"},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), harness.DefaultTimeout)
			defer cancel()
			cfg := harness.Settings(harness.Postgres(c.url))
			node, err := server.New(ctx, server.Options{Config: cfg, Logger: harness.Logger(t)})
			if err != nil {
				t.Fatal(err)
			}
			for command, err := range map[string]error{"serve": node.Run(ctx), "migrate": server.Migrate(ctx, &cfg, harness.Logger(t))} {
				if err == nil || ctx.Err() != nil || !strings.HasPrefix(err.Error(), "DATABASE_URL: ") ||
					!strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "\n") {
					t.Errorf("%s: got %v, want one line with DATABASE_URL and %q, at once", command, err, c.want)
				}
			}
		})
	}
}

func TestNodeBehindPgBouncer(t *testing.T) {
	node := harness.Start(t, harness.Postgres(servers.PgBouncer(t, servers.Postgres(t))), harness.Actors(true))
	client, ledger := harness.Client(t, nil, "http://"+node.ClientAddr()), harness.NewLedger()
	g := harness.NewGroup(t, client, 2)
	if _, err := ledger.SendMessage(t.Context(), client, g, g.Members[0], 0); err != nil {
		t.Fatal(err)
	}
	ledger.Verify(t, client)
}
