package config

import (
	"errors"
	"io/fs"
	"os"
)

// InstalledDataDir is the DATA_DIR of an installation with systemd, unless its settings name another.
const InstalledDataDir = "/var/lib/catbird"

// InstalledSettings returns the variables in [EnvFile], or in the file that CATBIRD_ENV_FILE names instead. It returns
// nil if there is no such file, or if CATBIRD_ENV_FILE is empty.
func InstalledSettings() (map[string]string, error) {
	path, named := os.LookupEnv("CATBIRD_ENV_FILE")
	if !named {
		path = EnvFile
	}
	vars, err := ReadEnvFile(path)
	if errors.Is(err, fs.ErrNotExist) && (!named || path == "") {
		return nil, nil
	}
	return vars, err
}

// SetDefaults adds those of vars to the environment that it lacks. It skips empty values.
func SetDefaults(vars map[string]string) {
	for name, value := range vars {
		if _, set := os.LookupEnv(name); !set && value != "" {
			_ = os.Setenv(name, value) // systemd skips an invalid name too
		}
	}
}
