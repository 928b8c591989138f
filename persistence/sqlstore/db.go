package sqlstore

import "context"

// DB runs statements on one database. Its errors are those of [catbird/persistence.Store], and name the operation.
type DB interface {
	// Run runs a batch as one transaction, in one round trip. It may run the batch again after a rollback.
	Run(ctx context.Context, operation string, mode Mode, b *Batch) error
	// Transact runs first, and then the batch that decide returns, as one transaction. If decide returns an error or
	// no batch, the transaction stores nothing. After a rollback, Transact may start again.
	Transact(ctx context.Context, operation string, mode Mode, first *Batch, decide func() (*Batch, error)) error
	// LookUp runs a statement that reads a few rows by key, perhaps in one round trip with those of other callers.
	// Each attempt needs a new Result, because an abandoned attempt may still write to its own.
	LookUp(ctx context.Context, operation, sql string, args Args, newResult func() Result) (Result, error)
}

// Mode says what a batch does. It selects the connection, and the error that a lost response causes.
type Mode uint8

const (
	// Read changes nothing. A lost response is ErrUnavailable.
	Read Mode = 0
	// Idempotent is a write that its caller can simply repeat. A lost response is ErrUnavailable.
	Idempotent Mode = 1 << iota
	// Change is any other write. A lost response is ErrOutcomeUnknown.
	Change
	// Urgent is added to a mode. It keeps other calls from delaying the batch, and is only for the sessions of nodes.
	Urgent
)

// Args has the value of each @name. A statement ignores the others.
type Args map[string]any

// Batch is a list of statements that do not depend on each other's results.
type Batch struct {
	Statements []Statement
	// Room is how many bytes of users' data the batch adds, or nil. SQLite refuses such a batch on a full disk.
	Room *int

	args Args
}

// Statement is a statement before its translation by a [Dialect].
type Statement struct {
	SQL  string
	Args Args
	// OnlyLocks is true if the statement has no other effect than its lock. SQLite skips it.
	OnlyLocks bool
	// Result receives the rows, or Changed the number of changed rows. Both may be nil.
	Result  Result
	Changed *int64
}

// Result receives the rows of a statement.
type Result interface {
	// Start discards the rows of an earlier attempt, and returns a pointer for each column.
	Start() []any
	// Add takes the row that was scanned into these pointers.
	Add()
}

// newBatch returns a batch whose statements share args.
func newBatch(args Args) *Batch { return &Batch{args: args} }

func (b *Batch) add(st Statement) *Batch {
	if st.Args == nil {
		st.Args = b.args
	}
	b.Statements = append(b.Statements, st)
	return b
}

// exec adds statements whose results are ignored.
func (b *Batch) exec(statements ...string) *Batch {
	for _, sql := range statements {
		b.add(Statement{SQL: sql})
	}
	return b
}

// execWith adds a statement that has its own arguments.
func (b *Batch) execWith(args Args, sql string) *Batch { return b.add(Statement{SQL: sql, Args: args}) }

// count adds a statement, and stores the number of rows that it changes.
func (b *Batch) count(changed *int64, sql string) *Batch {
	return b.add(Statement{SQL: sql, Changed: changed})
}

// all adds a statement, and stores its rows.
func (b *Batch) all[T any](out *[]T, sql string) *Batch {
	return b.add(Statement{SQL: sql, Result: &allRows[T]{out: out}})
}

// one adds a statement, and stores its only row, or the zero value.
func (b *Batch) one[T any](out *T, sql string) *Batch {
	return b.add(Statement{SQL: sql, Result: oneRow[T]{out}})
}

// lockRows adds a SELECT … FOR UPDATE.
func (b *Batch) lockRows(sql string) *Batch { return b.add(Statement{SQL: sql, OnlyLocks: true}) }

// lock takes an advisory lock until the transaction ends. Nodes of all releases must use the same name.
func (b *Batch) lock(name string) *Batch {
	return b.add(Statement{SQL: `SELECT pg_advisory_xact_lock(hashtextextended(@name, 0))`, Args: Args{"name": "catbird " + name}, OnlyLocks: true})
}

// lockDevices takes the lock that guards an account's devices, key packages and revocations.
func (b *Batch) lockDevices(account string) *Batch { return b.lock("key packages of " + account) }

// takeRoom declares that the batch adds size bytes of users' data.
func (b *Batch) takeRoom(size int) *Batch {
	b.Room = &size
	return b
}
