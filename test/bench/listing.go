package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	catbird "catbird/clients/go"
	"catbird/test/harness"
	"catbird/test/servers"
)

// listingSizes are the numbers of conversations of the two accounts of list-pages.
var listingSizes = [2]int{500, 5000}

// listingCost is the number of buffers that listing each account's conversations reads.
type listingCost [2]float64

func (c listingCost) growth() float64 { return c[1] / c[0] }

// String returns both numbers and their ratio.
func (c listingCost) String() string {
	return fmt.Sprintf("%.0f and %.0f (%.1f x)", c[0], c[1], c.growth())
}

// listingBuffers measures the buffers that PostgreSQL reads to list all pages of 500 and of
// 5,000 conversations. If Base is set, the server of that commit then lists the same database.
func (s *suite) listingBuffers(ctx context.Context) ([]result, error) {
	postgres, err := servers.StartPostgresWith("shared_preload_libraries=pg_stat_statements", "fsync=off", "autovacuum=off")
	if err != nil {
		return nil, fmt.Errorf("start PostgreSQL: %w", err)
	}
	defer postgres.Close()
	db, err := pgx.Connect(ctx, postgres.URL())
	if err != nil {
		return nil, fmt.Errorf("connect to PostgreSQL: %w", err)
	}
	defer db.Close(ctx)
	var ours, base listingCost
	err = s.withClient(ctx, postgres.URL(), "", func(api *catbird.Client) (err error) {
		if err = fillListings(ctx, api, db); err == nil {
			ours, err = measureListings(ctx, api, db)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	r := result{
		Name: "PostgreSQL buffers to list 500 and 5,000 conversations", Catbird: ours.String(), Baseline: "-",
		Target: "<= 15 x apart", Valid: true, Missed: ours.growth() > 15,
	}
	if s.baseDir != "" {
		err = s.withClient(ctx, postgres.URL(), s.baseDir, func(api *catbird.Client) (err error) {
			base, err = measureListings(ctx, api, db)
			return err
		})
		r.Baseline, r.Ratio, r.Notes = base.String(), ours[1]/base[1], "baseline: "+s.Base
	}
	return []result{r}, err
}

// withClient runs the server in dir on the database at url while f uses it.
func (s *suite) withClient(ctx context.Context, url, dir string, f func(*catbird.Client) error) (err error) {
	node, stop, err := s.startServer(ctx, url, dir, "RATE_LIMIT_RPS=0")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stop()) }()
	api, err := catbird.New(catbird.Config{BaseURLs: []string{"http://" + node.ClientAddr()}, Token: catbird.HS256([]byte(harness.Secret), "")})
	if err != nil {
		return err
	}
	defer api.Close()
	return f(api)
}

func listingReader(size int) string { return fmt.Sprint("did:plc:reader", size) }

// fillListings creates the conversations of both accounts, with two members and one commit each.
func fillListings(ctx context.Context, api *catbird.Client, db *pgx.Conn) error {
	work, workCtx := errgroup.WithContext(ctx)
	work.SetLimit(8)
	for _, size := range listingSizes {
		for i := range reduced(size) {
			work.Go(func() error {
				_, err := api.As("did:plc:creator").CreateConvo(workCtx, catbird.CreateConvo{
					GroupID: fmt.Sprintf("%016x%016x", i, size), CipherSuite: "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519",
					InitialMembers: []string{listingReader(size)}, Commit: []byte("commit"),
				})
				return err
			})
		}
	}
	if err := work.Wait(); err != nil {
		return err
	}
	if _, err := db.Exec(ctx, "CREATE EXTENSION pg_stat_statements"); err != nil {
		return err
	}
	_, err := db.Exec(ctx, "VACUUM ANALYZE")
	return err
}

// measureListings lists each account's conversations. It counts the statements that read members,
// which leaves out the node's heartbeat.
func measureListings(ctx context.Context, api *catbird.Client, db *pgx.Conn) (cost listingCost, err error) {
	for i, size := range listingSizes {
		if _, err := db.Exec(ctx, "SELECT pg_stat_statements_reset()"); err != nil {
			return cost, err
		}
		if err := listAll(ctx, api.As(listingReader(size)), reduced(size)); err != nil {
			return cost, err
		}
		err := db.QueryRow(ctx, `SELECT sum(shared_blks_hit + shared_blks_read)::float8 FROM pg_stat_statements WHERE query LIKE '% members %'`).Scan(&cost[i])
		if err != nil {
			return cost, fmt.Errorf("count buffers: %w", err)
		}
	}
	return cost, nil
}

// listAll reads all pages, and checks that they contain each conversation once.
func listAll(ctx context.Context, reader *catbird.Caller, want int) error {
	seen, listed := map[string]bool{}, 0
	for cursor := ""; ; {
		page, err := reader.GetConvosWithoutMembers(ctx, 100, cursor)
		if err != nil {
			return err
		}
		for _, c := range page.Conversations {
			seen[c.ID] = true
			listed++
		}
		if cursor = page.Cursor; cursor == "" || listed > want {
			break
		}
	}
	if listed != want || len(seen) != want {
		return fmt.Errorf("listed %d conversations, %d of them different, want %d", listed, len(seen), want)
	}
	return nil
}
