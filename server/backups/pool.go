package backups

import (
	"context"
	"fmt"
	"io"
	"strings"

	"catbird/persistence"
	"catbird/persistence/blob"
)

// FilesName is the folder, beside the backups or their copies, that has the files which they share.
const FilesName = "nightly-files"

const listPrefix = "lists/"

// pool is the folder [FilesName] in a directory or a bucket. The lists of files are stored, because this machine
// cannot decrypt the copies in a bucket.
type pool struct {
	store  blob.Store
	prefix string
}

func (b Backup) stamp() string { return b.Time.Format(timeLayout) }

func (p pool) writeList(ctx context.Context, stamp string, keys []string) error {
	return blob.Write(ctx, p.store, p.prefix+listPrefix+stamp, []byte(strings.Join(keys, "\n")+"\n"))
}

// readList returns [blob.ErrNotFound] for a backup that does not share its files.
func (p pool) readList(ctx context.Context, stamp string) (keys []string, err error) {
	err = blob.Retry(ctx, func() error {
		r, err := p.store.Open(ctx, p.prefix+listPrefix+stamp)
		if err != nil {
			return err
		}
		defer r.Close()
		text, err := io.ReadAll(r)
		keys = strings.Fields(string(text))
		return err
	})
	return keys, err
}

// contents returns the size of each file, and the stamps of the lists.
func (p pool) contents(ctx context.Context) (sizes map[string]int64, stamps []string, err error) {
	sizes = map[string]int64{}
	for entry, err := range p.store.List(ctx, p.prefix) {
		if err != nil {
			return nil, nil, err
		}
		key := strings.TrimPrefix(entry.Key, p.prefix)
		if stamp, isList := strings.CutPrefix(key, listPrefix); isList {
			stamps = append(stamps, stamp)
		} else if strings.Contains(key, persistence.UploadPrefix) {
			sizes[key] = entry.Size
		}
	}
	return sizes, stamps, nil
}

// sharedFile is a file in a pool, and the number of backups that need it.
type sharedFile struct {
	size    int64
	backups int
}

// sweep deletes the lists of backups that no longer exist, and the files that neither another list nor next has. It
// returns the other files. If a list cannot be read, it deletes no file.
func (p pool) sweep(ctx context.Context, exists func(stamp string) bool, next map[string]int64) (map[string]*sharedFile, error) {
	sizes, stamps, err := p.contents(ctx)
	if err != nil {
		return nil, err
	}
	files := map[string]*sharedFile{}
	for key, size := range sizes {
		files[key] = &sharedFile{size: size}
		if _, needed := next[key]; needed {
			files[key].backups++
		}
	}
	for _, stamp := range stamps {
		var keys []string
		if exists(stamp) {
			keys, err = p.readList(ctx, stamp)
		} else {
			err = p.store.Delete(ctx, p.prefix+listPrefix+stamp)
		}
		if err != nil {
			return nil, fmt.Errorf("the list of the files of %s: %w", filePrefix+stamp, err)
		}
		for _, key := range keys {
			if f := files[key]; f != nil {
				f.backups++
			}
		}
	}
	for key, f := range files {
		if f.backups == 0 {
			if err := p.store.Delete(ctx, p.prefix+key); err != nil {
				return nil, err
			}
			delete(files, key)
		}
	}
	return files, nil
}
