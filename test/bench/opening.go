package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	catbird "catbird/clients/go"
	"catbird/test/harness"
	"catbird/test/servers"
)

const (
	// openingConvos is the number of conversations with a new message. The app lists at most openingPage of them in one
	// request.
	openingConvos = 2000
	openingPage   = 500
	openingReader = "did:plc:returning"
)

// openingWithNews measures how long an account takes to fetch one new message in each of its conversations, with the
// default rate limit. It compares that time with the last release.
func (s *suite) openingWithNews(ctx context.Context) ([]result, error) {
	release, baseDir, err := s.baseline(ctx)
	if err != nil {
		return nil, err
	}
	postgres, err := servers.StartPostgresWith("fsync=off")
	if err != nil {
		return nil, fmt.Errorf("start PostgreSQL: %w", err)
	}
	defer postgres.Close()
	var known []catbird.KnownConvo
	err = s.withClient(ctx, postgres.URL(), "", func(api *catbird.Client) (err error) {
		known, err = fillWithNews(ctx, api.As(openingReader))
		return err
	})
	if err != nil {
		return nil, err
	}
	ours, err := s.timeOpening(ctx, postgres.URL(), "", known)
	if err != nil {
		return nil, err
	}
	base, err := s.timeOpening(ctx, postgres.URL(), baseDir, known)
	ratio := ours.Seconds() / base.Seconds()
	return []result{{
		Name: "time to fetch the news of 2,000 conversations", Catbird: ours.Round(time.Millisecond).String(), Baseline: base.Round(time.Millisecond).String(),
		Ratio: ratio, Target: "<= 1.5 x", Valid: true, Missed: ratio > 1.5, Notes: "baseline: " + release,
	}}, err
}

// fillWithNews creates the conversations, and sends one message to each. It returns their state before that message,
// ordered by id.
func fillWithNews(ctx context.Context, as *catbird.Caller) ([]catbird.KnownConvo, error) {
	known := make([]catbird.KnownConvo, reduced(openingConvos))
	work, ctx := errgroup.WithContext(ctx)
	work.SetLimit(8)
	for i := range known {
		work.Go(func() error {
			id := fmt.Sprintf("%032x", i)
			_, err := as.CreateConvo(ctx, catbird.CreateConvo{GroupID: id, CipherSuite: "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519", Commit: []byte("commit")})
			if err != nil {
				return err
			}
			view, _, err := as.GetConvo(ctx, id)
			if err != nil {
				return err
			}
			known[i] = catbird.KnownConvo{ConvoID: id, LastSeq: view.LastSeq, LastEntryAt: view.LastEntryAt, MembersTag: view.MembersTag}
			_, err = as.SendMessage(ctx, catbird.SendMessage{ConvoID: id, Epoch: view.Epoch, Ciphertext: make([]byte, 523)})
			return err
		})
	}
	return known, work.Wait()
}

// timeOpening starts the server in dir on the database at url, and returns how long fetchNews takes there.
func (s *suite) timeOpening(ctx context.Context, url, dir string, known []catbird.KnownConvo) (_ time.Duration, err error) {
	node, stop, err := s.startServer(ctx, url, dir, rateLimit())
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, stop()) }()
	api, err := catbird.New(catbird.Config{BaseURLs: []string{"http://" + node.ClientAddr()}, Token: catbird.HS256([]byte(harness.Secret), "")})
	if err != nil {
		return 0, err
	}
	defer api.Close()
	start := time.Now()
	entries, err := fetchNews(ctx, api.As(openingReader), known)
	if want := 2 * len(known); err == nil && entries != want { // each page repeats the last known entry
		err = fmt.Errorf("received %d entries, want %d", entries, want)
	}
	return time.Since(start), err
}

// fetchNews fetches the new messages of the known conversations, and returns the number of entries received.
func fetchNews(ctx context.Context, as *catbird.Caller, known []catbird.KnownConvo) (entries int, err error) {
	for cursor := ""; ; {
		in := catbird.GetUpdates{Cursor: cursor, Known: slices.DeleteFunc(slices.Clone(known), func(k catbird.KnownConvo) bool { return k.ConvoID <= cursor })}
		if len(in.Known) > openingPage {
			in.Known, in.Until = in.Known[:openingPage], in.Known[openingPage-1].ConvoID
		}
		page, err := as.GetUpdates(ctx, in)
		for i := range page.Logs {
			entries += len(page.Logs[i].Page.Messages)
		}
		if cursor = page.Cursor; err != nil || cursor == "" {
			return entries, err
		}
	}
}
