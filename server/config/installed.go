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
	path, named := installedPath()
	vars, err := ReadEnvFile(path)
	if errors.Is(err, fs.ErrNotExist) && (!named || path == "") {
		return nil, nil
	}
	for _, name := range Vars() {
		if value, invalid := cleanVariable(name, vars[name]); invalid == nil && value != vars[name] { // FromVars reports invalid values
			vars[name] = value
		}
	}
	return vars, err
}

// CheckInstalled returns the error of [CheckEnvFile] for the file that [InstalledSettings] reads, if there is one.
func CheckInstalled() error {
	path, _ := installedPath()
	text, _ := os.ReadFile(path) // InstalledSettings reports a failure
	_, err := CheckEnvFile(string(text))
	return err
}

func installedPath() (path string, named bool) {
	if path, named = os.LookupEnv("CATBIRD_ENV_FILE"); !named {
		path = EnvFile
	}
	return path, named
}

// SetDefaults sets each variable of vars that the environment lacks. It skips empty values.
func SetDefaults(vars map[string]string) {
	for name, value := range vars {
		if _, set := os.LookupEnv(name); !set && value != "" {
			_ = os.Setenv(name, value) // systemd skips an invalid name too
		}
	}
}
