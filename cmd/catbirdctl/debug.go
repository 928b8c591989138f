package main

import (
	"archive/zip"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"catbird/router/admin"
	"catbird/server/telemetry"
)

type debugCmd struct {
	File     string        `arg:"" optional:"" help:"The zip file to create, or - for standard output. The default is a new name in the current directory."`
	Duration time.Duration `name:"duration" default:"10s" help:"How long the profiles are recorded, at most 1m."`
	nodeChoice
}

// debugFile is a response of a node that goes into the archive.
type debugFile struct {
	name, path string
	data       []byte
	err        error
}

// Run writes the debug archive. It succeeds even if parts are missing, because the operator needs the archive most when
// the cluster is broken.
func (c *debugCmd) Run(ctx context.Context, t *tool) error {
	if err := checkDuration("--duration", c.Duration, time.Millisecond, admin.MaxSample); err != nil {
		return err
	}
	if c.File == "-" {
		if writesToTerminal(t.out) {
			return errors.New("the archive is binary: add > catbird-debug.zip")
		}
		return c.write(ctx, t, t.out)
	}
	name := cmp.Or(c.File, "catbird-debug-"+time.Now().UTC().Format("20060102-150405")+".zip")
	f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("%w; name another file, or use: catbirdctl debug - > catbird-debug.zip", err)
	}
	if err := errors.Join(c.write(ctx, t, f), f.Close()); err != nil {
		return errors.Join(err, os.Remove(name))
	}
	return printLine(t.out, "%s", name)
}

func (c *debugCmd) write(ctx context.Context, t *tool, w io.Writer) error {
	fmt.Fprintf(t.err, "Recording profiles for %v.\n", c.Duration)
	began := time.Now()
	results, err := onNodes(ctx, t, c.nodeChoice, c.Duration+t.timeoutOr(requestTimeout), func(m admin.Member, node *admin.Client) ([]debugFile, error) {
		return c.collect(ctx, m, node), nil
	})
	if err = cmp.Or(context.Cause(ctx), err); err != nil {
		return err
	}
	archive := zip.NewWriter(w)
	add := func(name string, data []byte) {
		if err != nil {
			return
		}
		var f io.Writer
		if f, err = archive.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, Modified: began}); err == nil {
			_, err = f.Write(data)
		}
	}
	var problems strings.Builder
	for _, r := range results {
		if r.Problem != "" {
			problems.WriteString(sanitize(r.Problem) + "\n")
		}
		for _, line := range describeMissing(r.Value) {
			problems.WriteString(sanitize(line) + "\n")
		}
		for _, f := range r.Value {
			if f.err == nil {
				add("node-"+url.PathEscape(r.Node)+"/"+f.name, f.data)
			}
		}
	}
	fmt.Fprint(t.err, problems.String())
	add("about.txt", fmt.Appendf(nil, "catbirdctl %s at %s, with recordings of %v.\n%s", telemetry.Version(), formatTime(began), c.Duration, &problems))
	if err = cmp.Or(err, archive.Close()); err != nil {
		return fmt.Errorf("writing the archive: %w", err)
	}
	return nil
}

// collect requests the files of one node for the archive. Do not add a route whose response names accounts or
// conversations.
func (c *debugCmd) collect(ctx context.Context, m admin.Member, node *admin.Client) []debugFile {
	files := []debugFile{{name: "metrics.txt", path: "/metrics"}}
	for _, name := range []string{"node", "cluster", "readiness", "service", "settings"} {
		files = append(files, debugFile{name: name + ".json", path: "/" + name})
	}
	for _, name := range []string{"cpu", "heap", "goroutine", "mutex", "block"} {
		files = append(files, debugFile{name: name + ".pprof", path: "/profiles/" + name + "?" + url.Values{"duration": {c.Duration.String()}}.Encode()})
	}
	var requests sync.WaitGroup
	for i := range files {
		requests.Go(func() {
			f := &files[i]
			if f.data, f.err = node.Request(ctx, http.MethodGet, f.path, nil); isTooOld(f.err) {
				f.err = errors.New(tooOld(m))
			} else if f.err != nil {
				f.err = fmt.Errorf("%s: %w", m.Name, f.err)
			}
		})
	}
	requests.Wait()
	return files
}

// describeMissing returns one line for each cause of missing files.
func describeMissing(files []debugFile) (lines []string) {
	missing := map[string][]string{}
	for _, f := range files {
		if f.err != nil {
			cause := strings.TrimSuffix(f.err.Error(), ".")
			missing[cause] = append(missing[cause], f.name)
		}
	}
	for cause, names := range missing {
		lines = append(lines, cause+". The archive lacks its "+strings.Join(names, ", ")+".")
	}
	slices.Sort(lines)
	return lines
}

func writesToTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && isTerminal(f)
}
