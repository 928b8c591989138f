// Package web gives catbird-server the chat app. The app needs Node to build, so it is included only with the build
// tag webapp, after make web.
package web

import "io/fs"

var files fs.FS

// App returns the production build of the chat app, or nil if the program was built without it.
func App() fs.FS { return files }
