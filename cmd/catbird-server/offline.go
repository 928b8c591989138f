package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"
	"syscall"

	"catbird/internal/printable"
	"catbird/persistence"
	"catbird/persistence/sqlite"
	"catbird/server"
	"catbird/server/config"
	"catbird/server/decisions"
	"catbird/server/telemetry"
)

// databaseFlags selects the database of a node.
type databaseFlags struct {
	DataDir string        `name:"data-dir" env:"DATA_DIR" default:"./data" help:"Directory of the embedded database, and of the files of a single node."`
	URL     config.Secret `name:"database-url" env:"DATABASE_URL" help:"PostgreSQL database. If empty, the embedded one, whose node must be stopped."`
}

// bucketFlags selects the bucket of a node.
type bucketFlags struct {
	Attachments config.Attachments `embed:"" group:"Attachments"`
	ServiceDID  string             `name:"service-did" env:"SERVICE_DID" hidden:""`
	Domain      string             `name:"service-domain" env:"SERVICE_DOMAIN" hidden:""`
}

// settings returns the checked settings of a single node with this bucket and database.
func (f *bucketFlags) settings(dataDir string, url config.Secret) (*config.Config, error) {
	cfg := config.Default()
	did, err := config.ServiceDIDOf(f.ServiceDID, f.Domain)
	cfg.Database.DataDir, cfg.Database.URL, cfg.Attachments, cfg.Auth.ServiceDID = dataDir, url, f.Attachments, did
	if err := cmp.Or(err, cfg.CheckDatabase(), cfg.CheckFiles()); err != nil {
		return nil, &usageError{err}
	}
	return &cfg, nil
}

var noLog = slog.New(slog.DiscardHandler)

// withDatabase calls f with a database that must exist. To change it, withDatabase migrates it first.
func withDatabase(ctx context.Context, cfg *config.Config, change bool, f func(persistence.Store) error) (err error) {
	db, err := server.OpenExisting(ctx, cfg, noLog)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	if store, ok := db.(server.Store); ok && change {
		if err := store.Prepare(ctx); err != nil {
			return err
		}
	}
	return f(db)
}

// giveToOwner gives what root has created in a data directory to the directory's owner, as which the node runs.
func giveToOwner(dataDir string) (err error) {
	info, err := os.Stat(dataDir)
	if err != nil {
		return err
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok || os.Geteuid() != 0 || owner.Uid == 0 {
		return nil
	}
	root, err := os.OpenRoot(dataDir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, root.Close()) }()
	return fs.WalkDir(root.FS(), ".", func(path string, _ fs.DirEntry, err error) error {
		top, _, _ := strings.Cut(path, "/")
		if err == nil && (top == server.FilesDir("") || top == decisions.DirName || top == sqlite.SecretsDir || top == restoredAccessName || strings.HasPrefix(top, "catbird.")) {
			err = root.Lchown(path, int(owner.Uid), int(owner.Gid))
		}
		if errors.Is(err, fs.ErrNotExist) { // a running node has deleted it
			return nil
		}
		return err
	})
}

// containsFile reports whether one of paths leads to the same existing file or directory as path.
func containsFile(paths []string, path string) bool {
	want, err := os.Stat(path)
	return err == nil && slices.ContainsFunc(paths, func(other string) bool {
		info, err := os.Stat(other)
		return err == nil && os.SameFile(info, want)
	})
}

func warn(s streams, format string, args ...any) {
	text := strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", "; ")
	fmt.Fprintln(printable.NewWriter(s.err), telemetry.Priority(s.err, slog.LevelWarn)+"catbird-server: warning:", text)
}
