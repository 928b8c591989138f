package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/jackc/pgx/v5"
)

// process is what Linux reports about a process. CPU times are in microseconds.
type process struct {
	parent     int
	own, ended float64 // ended is the time of its children that have exited
}

func readProcess(pid int) (p process, err error) {
	const tick = 1e4 // microseconds
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return p, fmt.Errorf("read the CPU time of a process: %w", err)
	}
	// After the name come the state, the parent, nine other fields, and the four times.
	fields := strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:]))
	var user, system, endedUser, endedSystem float64
	if _, err := fmt.Sscan(fields[1]+" "+strings.Join(fields[11:15], " "), &p.parent, &user, &system, &endedUser, &endedSystem); err != nil {
		return p, fmt.Errorf("read the CPU time of a process: %w", err)
	}
	p.own, p.ended = (user+system)*tick, (endedUser+endedSystem)*tick
	return p, nil
}

// postgresCPU returns the microseconds of CPU time of a local server, including vacuum and its other
// background processes, but not db's own connection.
func postgresCPU(ctx context.Context, db *pgx.Conn) (float64, error) {
	rows, _ := db.Query(ctx, `SELECT pid FROM pg_stat_activity WHERE pid <> pg_backend_pid()`) // CollectRows returns the error
	pids, err := pgx.CollectRows(rows, pgx.RowTo[int])
	if err != nil {
		return 0, fmt.Errorf("list the processes of PostgreSQL: %w", err)
	}
	total := 0.0
	for _, pid := range pids {
		p, err := readProcess(pid)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return 0, err
		}
		total += p.own
	}
	backend, err := readProcess(int(db.PgConn().PID()))
	if err != nil {
		return 0, err
	}
	server, err := readProcess(backend.parent)
	return total + server.own + server.ended, err
}
