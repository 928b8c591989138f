package postgres

import (
	"context"
	"database/sql"
	"fmt"
)

// lookupIndexes keep rare lookups from reading whole tables. Storing a message changes none of them.
var lookupIndexes = []index{
	{name: "catbird_requests_account", table: "catbird_requests", definition: `(` + accountOf("caller") + `)`},
	{name: "catbird_requests_messages", table: "catbird_requests", definition: `(created_at) WHERE ` + isMessageRecord},
	{name: "catbird_key_package_uses_by", table: "catbird_key_package_uses", definition: `(` + accountOf("caller") + `)`},
	{name: "catbird_key_package_uses_of", table: "catbird_key_package_uses", definition: `(` + accountOf("owner") + `)`},
	{name: "catbird_reports_sender", table: "catbird_reports", definition: `(` + accountOf("sender") + `)`},
	{name: "catbird_reports_open", table: "catbird_reports", definition: `(created_at, id) WHERE closed_at IS NULL`},
	{name: "catbird_uploads_unattached", table: "catbird_uploads", definition: `(expires_at) WHERE NOT attached AND NOT deleted`},
	{name: "catbird_members_implicit", table: "members", definition: `(member_did) WHERE catbird_added_by IS NULL`},
}

// buildLookupIndexes builds lookupIndexes, and the index of key packages that imply the device "".
func buildLookupIndexes(ctx context.Context, db *sql.DB) error {
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }() // it only returns the connection to the pool
	all, err := onKeyPackageTables(ctx, conn, []index{{name: "_implicit", definition: `(did) WHERE catbird_device IS NULL`}})
	if err != nil {
		return err
	}
	for _, i := range append(all, lookupIndexes...) {
		if err := i.build(ctx, conn); err != nil {
			return fmt.Errorf("build index %s: %w", i.name, err)
		}
	}
	return nil
}
