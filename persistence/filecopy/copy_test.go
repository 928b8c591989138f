package filecopy

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"catbird/persistence"
	"catbird/persistence/blob"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// uploads lists n uploads, each of which has its id as its content.
type uploads []persistence.ListedUpload

func newUploads(n int) (all uploads) {
	for i := range n {
		id := fmt.Sprintf("%04d", i)
		sum := sha256.Sum256([]byte(id))
		all = append(all, persistence.ListedUpload{ID: id, Size: 4, SHA256: sum[:], Confirmed: true})
	}
	return all
}

func (all uploads) ListUploads(_ context.Context, from string, limit int) ([]persistence.ListedUpload, error) {
	for len(all) > 0 && all[0].ID < from {
		all = all[1:]
	}
	return all[:min(limit, len(all))], nil
}

// memory is a store that verifies nothing. A file with the content "fail" cannot be opened.
type memory struct {
	sync.Map
	forgetful bool
}

func storeWith(contents ...string) *memory {
	m := &memory{}
	for i, content := range contents {
		if content != "" {
			m.Store(persistence.UploadKey(fmt.Sprintf("%04d", i)), []byte(content))
		}
	}
	return m
}

func (m *memory) Open(_ context.Context, key string) (io.ReadCloser, error) {
	value, _ := m.Load(key)
	switch data, ok := value.([]byte); {
	case !ok:
		return nil, blob.ErrNotFound
	case string(data) == "fail":
		return nil, errors.New("input/output error")
	default:
		return io.NopCloser(bytes.NewReader(data)), nil
	}
}

func (m *memory) Stat(ctx context.Context, key string) (int64, error) {
	body, err := m.Open(ctx, key)
	if err != nil {
		return 0, err
	}
	return io.Copy(io.Discard, body)
}

func (m *memory) Put(_ context.Context, o blob.Object, body io.Reader) error {
	data, err := io.ReadAll(io.LimitReader(body, o.Size)) // as an HTTP client does
	if err == nil && !m.forgetful {
		m.Store(o.Key, data)
	}
	return err
}

func TestCopy(t *testing.T) {
	for name, c := range map[string]struct {
		target, first, second string
		unconfirmed, deleted  bool
		want                  string // verified, copied, missing, damaged, unreadable
	}{
		"copied":                {first: "0000", want: "1 1 0 0 0"},
		"already there":         {target: "0000", first: "fail", want: "1 0 0 0 0"},
		"damaged in the target": {target: "xxxx", first: "0000", want: "1 1 0 0 0"},
		"second source":         {first: "xxxx", second: "0000", want: "1 1 0 0 0"},
		"missing":               {want: "0 0 1 0 0"},
		"other bytes":           {first: "xxxx", want: "0 0 0 1 0"},
		"too short":             {first: "000", want: "0 0 0 1 0"},
		"too long":              {first: "x0000", want: "0 0 0 1 0"},
		"unreadable":            {first: "fail", want: "0 0 0 0 1"},
		"not uploaded yet":      {unconfirmed: true, want: "0 0 0 0 0"},
		"not confirmed yet":     {unconfirmed: true, first: "0000", want: "1 1 0 0 0"},
		"deleted meanwhile":     {deleted: true, want: "0 0 0 0 0"},
	} {
		listed := newUploads(1)
		listed[0].Confirmed = !c.unconfirmed
		job := Job{Listed: listed, To: storeWith(c.target), From: []Source{storeWith(c.first), storeWith(c.second)}}
		if c.deleted {
			job.Live = uploads{}
		}
		r, err := Copy(t.Context(), job)
		if got := fmt.Sprint(r.Verified, r.Copied, r.Missing.Count, r.Damaged.Count, r.Unreadable.Count); err != nil || got != c.want {
			t.Errorf("%s: got %s, %v; want %s", name, got, err, c.want)
		}
	}
}

// The node deletes the file before the copy has been written, or right after it.
func TestCopyLeavesNoDeletedFile(t *testing.T) {
	for _, target := range []*memory{{}, {forgetful: true}} {
		remove := func(_ context.Context, key string) error { target.Delete(key); return nil }
		r, err := Copy(t.Context(), Job{Listed: newUploads(1), Live: uploads{}, To: target, From: []Source{storeWith("0000")}, Remove: remove})
		if _, kept := target.Load(persistence.UploadKey("0000")); kept || err != nil || r.Verified+r.Lacking() > 0 {
			t.Errorf("got %+v, %v, and a file: %v; want nothing", r, err, kept)
		}
	}
}

func TestCopyResumesAcrossPages(t *testing.T) {
	listed, source := newUploads(2*pageSize+1), &memory{}
	for _, u := range listed {
		source.Store(persistence.UploadKey(u.ID), []byte(u.ID))
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	job := Job{Listed: listed, To: &memory{}, From: []Source{source}, Progress: func(r Result) {
		if r.Copied == 100 {
			cancel()
		}
	}}
	if _, err := Copy(ctx, job); !errors.Is(err, context.Canceled) {
		t.Fatalf("got %v, want an interruption", err)
	}
	if r, err := Copy(t.Context(), job); err != nil || r.Verified != int64(len(listed)) || r.Copied > r.Verified-100 {
		t.Errorf("got %+v, %v; want all files verified, and 100 not copied again", r, err)
	}
}

func TestCopyFails(t *testing.T) {
	listed, down := newUploads(2*maxFailuresInARow), &memory{}
	for _, u := range listed {
		down.Store(persistence.UploadKey(u.ID), []byte("fail"))
	}
	for name, job := range map[string]Job{
		"the source is down":      {Listed: listed, To: &memory{}, From: []Source{down}},
		"the target loses a file": {Listed: listed[:1], To: &memory{forgetful: true}, From: []Source{storeWith("0000")}},
	} {
		if r, err := Copy(t.Context(), job); err == nil {
			t.Errorf("%s: got %+v, want an error", name, r)
		}
	}
}

func TestFindMissing(t *testing.T) {
	listed, files := newUploads(4), storeWith("0000", "", "short")
	listed[1].CreatedAt, listed[3].Confirmed = time.Now(), false
	for since, want := range map[time.Time]int64{{}: 2, listed[1].CreatedAt: 1} {
		if found, err := FindMissing(t.Context(), listed, files, since); err != nil || found.Count != want {
			t.Errorf("since %v: got %+v, %v; want %d", since, found, err, want)
		}
	}
	if checked, missing, err := Sample(t.Context(), listed, nil, 10); err != nil || checked != 3 || missing != 3 {
		t.Errorf("without a store: %d of %d are missing, %v; want all 3", missing, checked, err)
	}
	if _, err := FindMissing(t.Context(), listed, storeWith("fail"), time.Time{}); err == nil {
		t.Error("an outage of the store is no error")
	}
}
