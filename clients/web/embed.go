//go:build webapp

package web

import (
	"embed"
	"io/fs"
)

//go:embed dist
var build embed.FS

func init() {
	files, _ = fs.Sub(build, "dist") // the name is valid
}
