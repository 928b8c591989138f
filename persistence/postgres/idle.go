package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

// idleTimeout is how long the server waits for the next pipeline of an open transaction before it
// releases the locks of a node that may be frozen.
const idleTimeout = time.Second

// largeWrite is the size in bytes above which a pipeline may need more than idleTimeout.
const largeWrite = 64 << 10

// queueBegin begins a transaction whose next pipeline carries size bytes.
//
// A transaction counts as idle until the first message of that pipeline has arrived completely,
// which includes the time to encode and transmit it. A large write therefore gets as long as its
// caller waits for it. The server still ends the transaction if the node freezes.
func queueBegin(ctx context.Context, b *pgx.Batch, size int) {
	b.Queue("BEGIN")
	if deadline, ok := ctx.Deadline(); ok && size > largeWrite {
		b.Queue(`SELECT set_config('idle_in_transaction_session_timeout', @timeout, true)`,
			pgx.NamedArgs{"timeout": milliseconds(max(idleTimeout, time.Until(deadline)))})
	}
}
