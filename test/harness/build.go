package harness

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// BuildCommit builds the commands of a commit of this repository into the directory dir. The clone
// must contain the commit, so it must not be shallow.
func BuildCommit(ctx context.Context, commit, dir string) (err error) {
	if dir, err = filepath.Abs(dir); err != nil {
		return err
	}
	tree, err := os.MkdirTemp("", "catbird-"+filepath.Base(commit)+"-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(tree)) }()
	root, err := exec.CommandContext(ctx, "git", "rev-parse", "--show-toplevel").Output()
	if err != nil {
		return fmt.Errorf("building %s needs a git clone: %w", commit, err)
	}
	archive := filepath.Join(tree, "source.tar")
	for _, args := range [][]string{
		{"git", "-C", strings.TrimSpace(string(root)), "archive", "--output", archive, commit},
		{"tar", "-xf", archive},
		{"go", "build", "-trimpath", "-tags=nomsgpack", "-buildvcs=false", "-o", dir + string(filepath.Separator), "./cmd/..."},
	} {
		cmd := exec.CommandContext(ctx, args[0], args[1:]...)
		cmd.Dir, cmd.Env = tree, append(os.Environ(), "CGO_ENABLED=0") // same as make build, to share its build cache
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("building %s: %s: %w\n%s", commit, args[0], err, out)
		}
	}
	return nil
}
