package sqlite

import (
	"os"
	"path/filepath"
)

// transferredName is an empty file in the data directory. [Open] removes it.
const transferredName = "catbird.transferred"

// MarkTransferred notes that the database in dir has been copied to PostgreSQL.
func MarkTransferred(dir string) error {
	return os.WriteFile(filepath.Join(dir, transferredName), nil, 0o600)
}

// IsTransferred reports whether the database in dir has not been opened for writing since [MarkTransferred].
func IsTransferred(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, transferredName))
	return err == nil
}
