package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/router/admin"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/servers"
)

// measureCluster measures the figures of several nodes.
func measureCluster(ctx context.Context, o Options) (rows []Row, err error) {
	if o.wants("P11") {
		fmt.Fprintln(o.Log, "measuring P11")
		row, err := ringAtScale()
		if err != nil {
			return nil, fmt.Errorf("P11: %w", err)
		}
		rows = append(rows, row)
	}
	if !slices.ContainsFunc([]string{"P6", "P8", "P9", "P10"}, o.wants) {
		return rows, nil
	}
	pg, err := servers.StartPostgresWith(statementCounter)
	if err != nil {
		return nil, fmt.Errorf("start PostgreSQL: %w", err)
	}
	defer pg.Close()
	rd, err := servers.StartRedis()
	if err != nil {
		return nil, fmt.Errorf("start Redis: %w", err)
	}
	defer rd.Close()
	const lease = 5 * time.Second
	if o.wants("P6") {
		fmt.Fprintln(o.Log, "measuring P6")
		row, err := twoNodes(ctx, pg.URL(), rd.URL(), lease, o.Effort)
		if err != nil {
			return nil, fmt.Errorf("P6: %w", err)
		}
		rows = append(rows, row)
	}
	if !slices.ContainsFunc([]string{"P8", "P9", "P10"}, o.wants) {
		return rows, nil
	}
	f, err := startTestbed(ctx, "", pg.URL(), rd.URL(), lease, "a", "b", "c")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.close()) }()
	steps := []struct {
		name    string
		measure func() (Row, error)
	}{
		{"P9", func() (Row, error) { return rollingRestart(ctx, f, 10_000) }},
		{"P10", func() (Row, error) { return killed(ctx, f, lease) }},
		{"P8", func() (Row, error) { return idleNode(ctx, f, pg.URL(), rd.URL(), 100_000) }},
	}
	for _, s := range steps {
		if !o.wants(s.name) {
			continue
		}
		fmt.Fprintf(o.Log, "measuring %s\n", s.name)
		row, err := s.measure()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// twoNodes measures P6 on a new cluster.
func twoNodes(ctx context.Context, databaseURL, redisURL string, lease time.Duration, e Effort) (row Row, err error) {
	f, err := startTestbed(ctx, "", databaseURL, redisURL, lease, "a", "b")
	if err != nil {
		return Row{}, err
	}
	defer func() { err = errors.Join(err, f.close()) }()
	return throughNonOwner(ctx, f, e)
}

// makeGroups creates conversations through the API of the nodes.
func makeGroups(ctx context.Context, f *testbed, prefix string, count int) ([]group, error) {
	api, err := f.api()
	if err != nil {
		return nil, err
	}
	defer api.Close()
	return createGroups(ctx, api, prefix, count, 10)
}

// throughNonOwner measures P6: getEpoch through a node that does not own the conversation,
// compared with the owner itself and with a reverse proxy in front of the owner.
func throughNonOwner(ctx context.Context, f *testbed, e Effort) (Row, error) {
	all, err := makeGroups(ctx, f, "p6", 1)
	if err != nil {
		return Row{}, err
	}
	g := all[0]
	path := nsid + "getEpoch?convoId=" + g.id
	next := func(buf *bytes.Buffer, c, _ int) { writeGet(buf, path, g.tokens[c%len(g.tokens)]) }
	warm := Plan{Address: f.Balancer.Next(), Connections: 1, For: 300 * time.Millisecond, Next: next}
	if _, err := warm.Run(ctx); err != nil {
		return Row{}, err
	}
	owner, other := "", ""
	for _, p := range f.Nodes() {
		n, err := activeActors(ctx, p.Internal())
		if err != nil {
			return Row{}, err
		}
		if n > 0 {
			owner = p.Clients()
		} else {
			other = p.Clients()
		}
	}
	if owner == "" || other == "" {
		return Row{}, errors.New("no node owns the conversation")
	}
	target, err := url.Parse("http://" + owner)
	if err != nil {
		return Row{}, err
	}
	rp := httputil.NewSingleHostReverseProxy(target)
	rp.Transport = &http.Transport{MaxIdleConnsPerHost: 128}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return Row{}, err
	}
	proxy := &http.Server{Handler: rp, ReadHeaderTimeout: 5 * time.Second}
	done := make(chan error, 1)
	go func() { done <- proxy.Serve(ln) }()
	defer func() {
		proxy.Close()
		<-done
	}()
	plan := func(addr string) side { return Plan{Address: addr, Connections: 64, Next: next}.side }
	sides, err := alternate(ctx, e, plan(other), plan(owner), plan(ln.Addr().String()))
	if err != nil {
		return Row{}, err
	}
	row := compare("P6 getEpoch through a non-owner / owner", .5, sides[0], sides[1])
	proxied := median(sides[0].rates) / median(sides[2].rates)
	row.Bar += ", 2 x a reverse proxy"
	row.Reached = row.Reached && proxied >= 2
	row.Comments = fmt.Sprintf("%.1f x a reverse proxy (%s); %s", proxied, sides[2], row.Comments)
	return row, nil
}

// activeActors returns how many conversations a node has in memory, at most 1,000.
func activeActors(ctx context.Context, internal string) (int, error) {
	cfg, err := config.AdminClient(harness.ClusterSecret, 0)
	if err != nil {
		return 0, err
	}
	c, err := admin.NewClient(cfg, "", "https://"+internal)
	if err != nil {
		return 0, err
	}
	page, err := c.Actors(ctx, 1000, "")
	return len(page.Actors), err
}

// touch reads the epoch of every conversation once, so that their owners load them.
func touch(ctx context.Context, f *testbed, ids []string, tok string) error {
	const connections = 64
	var wg sync.WaitGroup
	errs := make([]error, connections)
	for c := range connections {
		wg.Go(func() {
			h := &http.Client{Transport: &http.Transport{}}
			defer h.CloseIdleConnections()
			for i := c; i < len(ids) && errs[c] == nil; i += connections {
				req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+f.Balancer.Next()+nsid+"getEpoch?convoId="+ids[i], nil)
				if err != nil {
					errs[c] = err
					return
				}
				req.Header.Set("Authorization", "Bearer "+tok)
				res, err := h.Do(req)
				if err != nil {
					errs[c] = err
					return
				}
				res.Body.Close()
				if res.StatusCode != http.StatusOK {
					errs[c] = fmt.Errorf("status %d", res.StatusCode)
				}
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// rollingRestart measures P9: a rolling restart under load, with active conversations in memory.
func rollingRestart(ctx context.Context, f *testbed, active int) (Row, error) {
	all, err := storeGroups(ctx, f, "p9x", active-loadedGroups)
	if err != nil {
		return Row{}, err
	}
	if err := touch(ctx, f, all.ids, all.token); err != nil {
		return Row{}, fmt.Errorf("load %d conversations: %w", active, err)
	}
	stop, err := f.load(ctx, 16)
	if err != nil {
		return Row{}, err
	}
	defer stop()
	harness.Sleep(ctx, 8*time.Second)
	began := time.Now()
	slowest, moved := time.Duration(0), 0
	for _, name := range f.names {
		p, err := f.Stop(ctx, name)
		if err != nil {
			return Row{}, err
		}
		slowest, moved = max(slowest, p.Handoff().Took()), max(moved, p.Handoff().Moved)
		if _, err := f.Start(ctx, harness.NodeConfig{Name: name}); err != nil {
			return Row{}, err
		}
		harness.Sleep(ctx, time.Second)
	}
	ended := time.Now()
	harness.Sleep(ctx, 2*time.Second)
	requests, err := stop()
	if err != nil {
		return Row{}, err
	}
	before, during, failed, first := []time.Duration{}, []time.Duration{}, 0, ""
	for _, e := range requests {
		switch {
		case e.Err != nil:
			failed++
			if first == "" {
				first = e.Err.Error()
			}
		case e.Done.Before(began):
			before = append(before, e.Done.Sub(e.Sent))
		case e.Done.Before(ended):
			during = append(during, e.Done.Sub(e.Sent))
		}
	}
	slices.Sort(before)
	slices.Sort(during)
	usual, slow := Load{Latencies: before}.Quantile(.99), Load{Latencies: during}.Quantile(.99)
	ratio := float64(slow) / float64(usual)
	return Row{
		Name: "P9 rolling restart of 3 nodes, p99 during / before", Ratio: ratio, Bar: "no failed request, < 5, hand-off < 1 s",
		Ours: fmt.Sprintf("p99 %.1f ms", slow.Seconds()*1e3), Other: fmt.Sprintf("p99 %.1f ms", usual.Seconds()*1e3),
		Reached: failed == 0 && ratio < 5 && slowest < time.Second,
		Comments: fmt.Sprintf("%d active, %d requests, %d failed %s; slowest hand-off of one node %v (at most %d moved)",
			active, len(requests), failed, first, slowest.Round(time.Millisecond), moved),
	}, nil
}

// killed measures P10: the time from SIGKILL of a node until the last failed or slow request.
func killed(ctx context.Context, f *testbed, lease time.Duration) (Row, error) {
	stop, err := f.load(ctx, 64)
	if err != nil {
		return Row{}, err
	}
	defer stop()
	harness.Sleep(ctx, 5*time.Second)
	at := time.Now()
	if _, err := f.Kill("b"); err != nil {
		return Row{}, err
	}
	harness.Sleep(ctx, lease+8*time.Second)
	requests, err := stop()
	if err != nil {
		return Row{}, err
	}
	if _, err := f.Start(ctx, harness.NodeConfig{Name: "b"}); err != nil {
		return Row{}, err
	}
	last, failed, bad := time.Duration(0), 0, 0
	for _, e := range requests {
		if e.Done.Before(at) {
			continue
		}
		if e.Err != nil {
			failed++
		}
		if e.Err != nil || e.Done.Sub(e.Sent) > time.Second {
			last = max(last, e.Done.Sub(at))
			bad++
		}
	}
	return Row{
		Name: "P10 last failed or slow (1 s) request after SIGKILL", Ratio: last.Seconds() / lease.Seconds(),
		Bar: "within LEASE_TTL + 1 s", Ours: last.Round(time.Millisecond).String(), Other: lease.String(),
		Reached:  last <= lease+time.Second,
		Comments: fmt.Sprintf("%d requests, %d failed, %d failed or slow", len(requests), failed, bad),
	}, nil
}

// stored are conversations with one member that are written directly to the database.
type stored struct {
	ids   []string
	token string
}

func storeGroups(ctx context.Context, f *testbed, prefix string, count int) (stored, error) {
	did := "did:plc:" + prefix + "aaaaaaaaaaaaaaaaaaaa"
	tok, err := token(did)
	if err != nil {
		return stored{}, err
	}
	b := stored{token: tok, ids: make([]string, count)}
	for i := range b.ids {
		b.ids[i] = fmt.Sprintf("%x", fmt.Sprintf("%s-%07d", prefix, i))
	}
	conn, err := pgx.Connect(ctx, f.database)
	if err != nil {
		return stored{}, err
	}
	defer conn.Close(ctx)
	for chunk := range slices.Chunk(b.ids, 5000) {
		if _, err := conn.Exec(ctx, `WITH c AS (
				INSERT INTO conversations (id, creator_did, current_epoch, created_at, updated_at, catbird_seq, catbird_fence, catbird_folded_seq,
					catbird_messages, catbird_legacy_rows)
				SELECT id, $2, 0, now(), now(), 0, 0, 0, 0, false FROM unnest($1::text[]) id RETURNING id)
			INSERT INTO members (convo_id, member_did, joined_at, catbird_own, catbird_read) SELECT id, $2, now(), 0, 0 FROM c`, chunk, did); err != nil {
			return stored{}, fmt.Errorf("create conversations: %w", err)
		}
	}
	return b, nil
}
