package sqlite

import (
	"context"
	"errors"

	driver "modernc.org/sqlite"
)

// PagesRead returns how many pages all connections have read since the last call, from the cache or
// from the disk. It waits until no connection is in use, so it is only for benchmarks.
func (s *Store) PagesRead(ctx context.Context) (pages int64, err error) {
	for _, p := range []*pool{s.writers, s.readers} {
		for range p.max {
			c, err := p.acquire(ctx, false)
			if err != nil {
				return 0, err
			}
			defer p.release(c) // not earlier, so that the next one is another connection
			err = c.sc.Raw(func(raw any) error {
				hits, _, hitsErr := raw.(driver.DBStatus).Status(driver.DBStatusCacheHit, true)
				misses, _, missesErr := raw.(driver.DBStatus).Status(driver.DBStatusCacheMiss, true)
				pages += int64(hits + misses)
				return errors.Join(hitsErr, missesErr)
			})
			if err != nil {
				return 0, err
			}
		}
	}
	return pages, nil
}
