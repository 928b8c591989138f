// Package ginmode puts gin into release mode, whatever the environment contains. Packages that
// use gin import it for this side effect.
//
// gin reads GIN_MODE during its initialization and panics if the value is unknown, so a later call
// of gin.SetMode is not enough. Go initializes this package first, because its import path sorts
// before gin's and it imports nothing that gin does not.
package ginmode

import "os"

func init() {
	_ = os.Setenv("GIN_MODE", "release") // fails only for an invalid name
}
