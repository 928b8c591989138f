package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"catbird/persistence"
)

const locateSQL = `
SELECT extract(epoch FROM pg_postmaster_start_time())::text || ' ' || oid::text, coalesce(current_schema(), '')::text,
	coalesce(to_regclass('catbird_file_stores')::oid::text, '')
FROM pg_database WHERE datname = current_database()`

// Locate returns the current run of the server, and the hosts and the database in the URL. The address also has
// the OID of a table, which a standby and pg_upgrade keep, and a restored dump does not.
func (s *Store) Locate(ctx context.Context) (persistence.Location, error) {
	rows, err := selectAll[struct{ Run, Schema, Table string }](ctx, s, "locate the database", reads, locateSQL)
	if err != nil {
		return persistence.Location{}, err
	}
	c := s.base.ConnConfig
	hosts := []string{fmt.Sprint(c.Host, ":", c.Port)}
	for _, f := range c.Fallbacks {
		hosts = append(hosts, fmt.Sprint(f.Host, ":", f.Port))
	}
	slices.Sort(hosts)
	address := strings.Join(slices.Compact(hosts), ",") + "/" + c.Database
	return persistence.Location{Instance: rows[0].Run + " " + rows[0].Schema, Address: address + " " + rows[0].Schema + " " + rows[0].Table}, nil
}
