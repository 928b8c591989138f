package postgres

import (
	"context"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/prometheus/client_golang/prometheus"

	"catbird/internal/rejection"
)

var (
	rejectedReadOnly = rejection.Cause{Name: "read_only", Problem: "PostgreSQL is read-only: " +
		"unless a failover is in progress, point DATABASE_URL at the primary, or turn default_transaction_read_only off"}
	rejectedPrivilege = rejection.Cause{Name: "privilege", Problem: "the PostgreSQL role lacks a privilege: grant the one that the log names"}
	rejectedLogin     = rejection.Cause{Name: "login", Problem: "PostgreSQL rejects new connections: check the role, its password and pg_hba.conf"}
	rejectedDiskFull  = rejection.Cause{Name: "disk_full", Problem: "the disk of PostgreSQL is full: free or add space"}
	rejectedResources = rejection.Cause{Name: "resources", Problem: "PostgreSQL is out of connections or memory: raise max_connections, or the limit that the log names"}
	rejectedSchema    = rejection.Cause{Name: "schema", Problem: "a table, column or function is missing in PostgreSQL: restore the one that the log names"}
	rejectedPooler    = rejection.Cause{Name: "pooler", Problem: "new connections to PostgreSQL do not respond: " +
		"raise the pooler's pool size (PgBouncer: default_pool_size), or lower DATABASE_MAX_CONNECTIONS"}
	rejectedStorage = rejection.Cause{Name: "storage", Problem: "PostgreSQL cannot read or write its files: see its log"}
)

// rejectionCauses has the SQLSTATEs that need an operator. Conflicts and timeouts pass by themselves.
var rejectionCauses = map[string]rejection.Cause{
	"25006": rejectedReadOnly,
	"42501": rejectedPrivilege,
	"28000": rejectedLogin, "28P01": rejectedLogin,
	"53100": rejectedDiskFull,
	"53000": rejectedResources, "53200": rejectedResources, "53300": rejectedResources, "53400": rejectedResources,
	"42P01": rejectedSchema, "42703": rejectedSchema, "42883": rejectedSchema,
	"58030": rejectedStorage, "58P01": rejectedStorage, "XX001": rejectedStorage, "XX002": rejectedStorage,
}

// Rejections returns the record of the statements and connections that the server has rejected since
// [Store.Prepare] succeeded.
func (s *Store) Rejections() *rejection.Tracker { return s.rejections }

// traceRejections makes all connections that are opened later report to Rejections.
func (s *Store) traceRejections() {
	s.rejections = rejection.NewTracker(prometheus.CounterOpts{
		Name: "db_rejections_total", Help: "Statements and connections that PostgreSQL rejected for a reason that needs an operator, by cause.",
	}, s.log, append(slices.Collect(maps.Values(rejectionCauses)), rejectedPooler)...)
	s.base.ConnConfig.Tracer = rejectionTracer{s}
}

// rejectionTracer receives the result of every call of pgx, so that no caller can hide a rejection.
type rejectionTracer struct{ store *Store }

var _ interface {
	pgx.QueryTracer
	pgx.BatchTracer
	pgx.ConnectTracer
} = rejectionTracer{}

func (t rejectionTracer) record(err error) {
	if err == nil || t.store.statements.Load() == nil { // Prepare returns its own errors
		return
	}
	if cause, ok := rejectionCauses[codeOf(err)]; ok {
		t.store.rejections.Record(cause, err)
	}
}

// TraceQueryStart implements pgx.QueryTracer.
func (rejectionTracer) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	return ctx
}

// TraceQueryEnd implements pgx.QueryTracer.
func (t rejectionTracer) TraceQueryEnd(_ context.Context, _ *pgx.Conn, data pgx.TraceQueryEndData) {
	t.store.rechecker.recordResult(data.Err)
	t.record(data.Err)
}

// TraceBatchStart implements pgx.BatchTracer.
func (rejectionTracer) TraceBatchStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceBatchStartData) context.Context {
	return ctx
}

// TraceBatchQuery implements pgx.BatchTracer. TraceBatchEnd receives the same error.
func (rejectionTracer) TraceBatchQuery(context.Context, *pgx.Conn, pgx.TraceBatchQueryData) {}

// TraceBatchEnd implements pgx.BatchTracer.
func (t rejectionTracer) TraceBatchEnd(_ context.Context, _ *pgx.Conn, data pgx.TraceBatchEndData) {
	t.store.rechecker.recordResult(data.Err)
	t.record(data.Err)
}

// TraceConnectStart implements pgx.ConnectTracer.
func (rejectionTracer) TraceConnectStart(ctx context.Context, _ pgx.TraceConnectStartData) context.Context {
	return ctx
}

// TraceConnectEnd implements pgx.ConnectTracer.
func (t rejectionTracer) TraceConnectEnd(_ context.Context, data pgx.TraceConnectEndData) {
	t.record(data.Err)
}
