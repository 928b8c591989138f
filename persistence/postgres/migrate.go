package postgres

import (
	"context"
	"database/sql"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/pressly/goose/v3"
	"github.com/pressly/goose/v3/database"
	"github.com/pressly/goose/v3/lock"
)

//go:embed migrations/*.sql
var migrations embed.FS

// versionTable is where goose records applied migrations. The default, goose_db_version, may belong
// to another application.
const versionTable = "catbird_goose_version"

// migrationLock lets only one node migrate at a time. Nodes poll the lock instead of waiting for
// it: a waiting statement holds a snapshot, which would block CREATE INDEX CONCURRENTLY.
const migrationLock = 0x63617462697264 // "catbird"

// Prepare migrates the database and prepares the store. With [Config.LegacyServer] it also fills
// the columns that the legacy server reads. Until it succeeds, methods that use the tables return
// ErrUnavailable. It is idempotent, and several nodes may call it concurrently. It returns an error
// while the database is unreachable; the caller should retry unless it is a [SetupError].
func (s *Store) Prepare(ctx context.Context) error {
	return asSetupError(s.prepare(beforePrepared(ctx)))
}

func (s *Store) prepare(ctx context.Context) error {
	s.main.dropViews()
	if err := s.Migrate(ctx); err != nil {
		return err
	}
	sch, err := s.inspect(ctx)
	if err != nil {
		return err
	}
	if err := s.checkPrivileges(ctx, sch); err != nil {
		return err
	}
	if s.cfg.LegacyServer {
		if err := s.convertToMemberCounts(ctx); err != nil {
			return err
		}
		if err := s.fillLegacyWelcomes(ctx); err != nil {
			return err
		}
	}
	s.statements.Store(newStatements(sch, s.cfg.LegacyServer))
	return nil
}

// Migrate updates the tables. It only adds nullable columns, tables and indexes, so that
// the legacy server continues to work, and builds indexes without blocking writes. It
// waits while another node migrates or a transaction uses a table, until ctx is done.
func (s *Store) Migrate(ctx context.Context) error {
	err := asSetupError(s.migrate(ctx))
	var setup *SetupError
	if errors.As(err, &setup) {
		return err
	}
	return translate("migrate the database", reads, codeOf(err) == "", err)
}

func (s *Store) migrate(ctx context.Context) (err error) {
	db := s.openMigrationDB()
	defer func() { err = errors.Join(err, db.Close()) }()
	if err := checkBeforeMigration(ctx, db); err != nil {
		return err
	}
	p, err := s.provider(db)
	if err != nil {
		return err
	}
	results, err := p.Up(ctx)
	for _, r := range results {
		s.log.InfoContext(ctx, "database migrated", "version", r.Source.Version, "duration", r.Duration)
	}
	return err
}

func (s *Store) provider(db *sql.DB) (*goose.Provider, error) {
	files, err := fs.Sub(migrations, "migrations")
	if err != nil {
		return nil, err
	}
	// Try every second until ctx is done.
	locker, err := lock.NewPostgresSessionLocker(lock.WithLockID(migrationLock), lock.WithLockTimeout(1, 1<<30))
	if err != nil {
		return nil, fmt.Errorf("create the migration lock: %w", err)
	}
	return goose.NewProvider(database.DialectPostgres, db, files,
		goose.WithTableName(versionTable),
		goose.WithSessionLocker(locker),
		goose.WithDisableGlobalRegistry(true),
		goose.WithGoMigrations(
			goose.NewGoMigration(2, &goose.GoFunc{RunDB: buildIndexes}, nil),
			goose.NewGoMigration(8, &goose.GoFunc{RunDB: buildIndexes}, nil), // indexes added since version 2
			goose.NewGoMigration(10, &goose.GoFunc{RunDB: buildIndexes}, nil),
			goose.NewGoMigration(13, &goose.GoFunc{RunDB: addKeyPackageColumns}, nil),
			goose.NewGoMigration(20, &goose.GoFunc{RunDB: addTombstones}, nil),
			goose.NewGoMigration(64, &goose.GoFunc{RunDB: buildLookupIndexes}, nil),
			goose.NewGoMigration(74, &goose.GoFunc{RunDB: buildAbsenceIndex}, nil),
			goose.NewGoMigration(127, &goose.GoFunc{RunDB: keepProposals}, nil),
		),
	)
}

// index is an index that is built without blocking writes.
type index struct {
	name, table, definition string
	unique                  bool
}

// mlsPrefix is true for the first four bytes of an MLS message (RFC 9420, section 6):
// version mls10, wire format public or private message.
const mlsPrefix = `substring(ciphertext from 1 for 4) IN ('\x00010001'::bytea, '\x00010002'::bytea)`

// indexes are the indexes on tables of the legacy server. Unique indexes cover only Catbird's rows:
// the legacy server inserts commits without a seq, and takes other seqs from MAX + 1 without a
// lock. No index covers a column of conversations or members that every append changes, so that
// these updates stay heap-only (HOT).
//
// The index on members is not partial. With a partial one, a plan made while the table
// was empty would read the whole index instead of the rows of one conversation.
var indexes = []index{
	{name: "catbird_messages_seq", table: "messages", unique: true, definition: `(convo_id, seq) WHERE catbird_v IS NOT NULL`},
	{name: "catbird_messages_epoch", table: "messages", unique: true, definition: `(convo_id, epoch) WHERE catbird_v IS NOT NULL AND message_type = 'commit'`},
	{name: "catbird_messages_old", table: "messages", definition: `(convo_id, coalesce(seq, 0), created_at, id) WHERE catbird_v IS NULL`},
	{name: "catbird_messages_old_commits", table: "messages", definition: `(convo_id, epoch, created_at, id) WHERE catbird_v IS NULL AND message_type = 'commit'`},
	{name: "catbird_messages_old_groups", table: "messages", definition: `(convo_id) WHERE catbird_v IS NULL AND ` + mlsPrefix},
	{name: "catbird_messages_expires", table: "messages", definition: `(expires_at) WHERE expires_at IS NOT NULL AND message_type = 'app'`},
	{name: "catbird_members_did", table: "members", definition: `(member_did, convo_id)`},
	{name: "catbird_welcomes_recipient", table: "welcome_messages", definition: `(convo_id, recipient_did, created_at)`},
	{name: "catbird_welcomes_pending_recipient", table: "welcome_messages", definition: `(recipient_did, convo_id) WHERE consumed IS NOT TRUE`},
	{name: "catbird_welcomes_consumed", table: "welcome_messages", definition: `(consumed_at) WHERE consumed`},
}

// keyPackageIndexes are the indexes on each table of key packages.
var keyPackageIndexes = []index{
	{name: "_did", definition: `(did, cipher_suite, created_at)`},
	{name: "_expires", definition: `(expires_at)`},
	{name: "_consumed", definition: `(id) WHERE consumed`},
	{name: "_account", definition: `(` + accountOf("did") + `, cipher_suite)`},
}

// keyPackageTables returns Catbird's table, and that of the legacy server if it is usable.
func keyPackageTables(ctx context.Context, conn *sql.Conn) ([]string, error) {
	legacy, err := hasLegacyKeyPackageTable(ctx, conn)
	if legacy {
		return []string{"catbird_key_packages", "key_packages"}, err
	}
	return []string{"catbird_key_packages"}, err
}

func addKeyPackageColumns(ctx context.Context, db *sql.DB) error {
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	tables, err := keyPackageTables(ctx, conn)
	if err != nil {
		return err
	}
	for _, table := range tables {
		_, err := conn.ExecContext(ctx, "ALTER TABLE "+table+" ADD COLUMN IF NOT EXISTS catbird_device text, ADD COLUMN IF NOT EXISTS catbird_last_resort boolean")
		if err != nil {
			return fmt.Errorf("add columns to %s: %w", table, err)
		}
	}
	return nil
}

// onKeyPackageTables returns the indexes for each table of key packages. Their names are suffixes.
func onKeyPackageTables(ctx context.Context, conn *sql.Conn, indexes []index) (all []index, err error) {
	tables, err := keyPackageTables(ctx, conn)
	for _, table := range tables {
		prefix := "catbird_key_packages"
		if table == "key_packages" {
			prefix = "catbird_old_key_packages"
		}
		for _, i := range indexes {
			i.name, i.table = prefix+i.name, table
			all = append(all, i)
		}
	}
	return all, err
}

func buildIndexes(ctx context.Context, db *sql.DB) error {
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	more, err := onKeyPackageTables(ctx, conn, keyPackageIndexes)
	if err != nil {
		return err
	}
	for _, i := range slices.Concat(indexes, more) {
		if err := i.build(ctx, conn); err != nil {
			return fmt.Errorf("build index %s: %w", i.name, err)
		}
	}
	return nil
}

// build builds the index unless it exists and is valid. An interrupted build leaves an invalid
// index, which slows down writes and is never used.
func (i index) build(ctx context.Context, conn *sql.Conn) error {
	var valid sql.NullBool
	err := conn.QueryRowContext(ctx, "SELECT (SELECT indisvalid FROM pg_index WHERE indexrelid = to_regclass($1))", i.name).Scan(&valid)
	if err != nil {
		return err
	}
	if valid.Valid && !valid.Bool {
		if _, err := conn.ExecContext(ctx, "DROP INDEX CONCURRENTLY IF EXISTS "+i.name); err != nil {
			return err
		}
	}
	kind := "INDEX"
	if i.unique {
		kind = "UNIQUE INDEX"
	}
	_, err = conn.ExecContext(ctx, "CREATE "+kind+" CONCURRENTLY IF NOT EXISTS "+i.name+" ON "+i.table+" "+i.definition)
	return err
}
