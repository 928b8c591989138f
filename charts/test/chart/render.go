package chart

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	v2 "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
)

// Dir is the directory of the chart, from the root of this module.
const Dir = "../catbird"

// Values are the values that a user sets.
type Values = map[string]any

// Chart is a loaded chart. It is safe for concurrent use.
type Chart struct{ dir string }

// Open loads the chart in dir.
func Open(dir string) (*Chart, error) {
	c := &Chart{dir}
	if _, err := c.load(); err != nil {
		return nil, err
	}
	return c, nil
}

// load loads the chart again, because rendering changes it.
func (c *Chart) load() (*v2.Chart, error) {
	loaded, err := loader.Load(c.dir)
	if err != nil {
		return nil, fmt.Errorf("reading the chart: %w", err)
	}
	return loaded, nil
}

// Options configure how a chart is rendered. The zero value is the first installation of
// release catbird in namespace chat.
type Options struct {
	Release, Namespace string
	// Cluster contains the objects that `lookup` finds. If nil, there are none, as with `helm
	// template`.
	Cluster engine.ClientProvider
	// Files are added to the files of the chart, or replace them.
	Files map[string]string
	// Defaults replace the chart's values.yaml, as `helm upgrade --reuse-values` does. nil keeps it.
	Defaults Values
	// Upgrade renders the release as `helm upgrade` does.
	Upgrade bool
}

// Release is a rendered chart.
type Release struct {
	Objects []Object
	Notes   string
}

// Render renders the chart with values in addition to its defaults. It returns the errors of
// the schema and of the chart for invalid values.
func (c *Chart) Render(values Values, o Options) (*Release, error) {
	loaded, err := c.load()
	if err != nil {
		return nil, err
	}
	addFiles(loaded, o.Files)
	if o.Defaults != nil {
		loaded.Values = o.Defaults
	}
	release := common.ReleaseOptions{Name: cmp.Or(o.Release, "catbird"), Namespace: cmp.Or(o.Namespace, "chat"), Revision: 1, IsInstall: !o.Upgrade, IsUpgrade: o.Upgrade}
	all, err := util.ToRenderValues(loaded, values, release, nil)
	if err != nil {
		return nil, fmt.Errorf("values: %w", err)
	}
	var texts map[string]string
	if o.Cluster != nil {
		texts, err = engine.RenderWithClientProvider(loaded, all, o.Cluster)
	} else {
		texts, err = engine.Render(loaded, all)
	}
	if err != nil {
		return nil, fmt.Errorf("rendering: %w", err)
	}
	return collect(texts)
}

func addFiles(c *v2.Chart, files map[string]string) {
	c.Files = slices.DeleteFunc(c.Files, func(f *common.File) bool { _, ok := files[f.Name]; return ok })
	for name, text := range files {
		c.Files = append(c.Files, &common.File{Name: name, Data: []byte(text)})
	}
}

// collect decodes the rendered files, sorted by name.
func collect(texts map[string]string) (*Release, error) {
	r := &Release{}
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		switch base := path.Base(name); {
		case base == "NOTES.txt":
			r.Notes = texts[name]
		case strings.HasSuffix(base, ".yaml"):
			objects, err := Decode([]byte(texts[name]))
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
			r.Objects = append(r.Objects, objects...)
		}
	}
	return r, nil
}
