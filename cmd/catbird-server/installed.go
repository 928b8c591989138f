package main

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"slices"

	"github.com/alecthomas/kong"

	"catbird/server/config"
)

// installedCommands work on the data of a node. The other commands run a node, or create a database.
var installedCommands = []string{"backup", "export-files", "import-files", "reapply"}

// useInstalledSettings adds the settings of the installed service to the environment, and reports whether it has. It
// does not for a command that is about other data, such as a rehearsal, which must not get the service's bucket.
func useInstalledSettings(s streams, command *kong.Context) bool {
	if selected := command.Selected(); selected == nil || !slices.Contains(installedCommands, selected.Name) {
		return false
	}
	vars, err := config.InstalledSettings()
	if err != nil && !errors.Is(err, fs.ErrPermission) {
		warn(s, "the settings were not read: %v", err)
	}
	if vars == nil {
		return false
	}
	vars["DATA_DIR"] = cmp.Or(vars["DATA_DIR"], config.InstalledDataDir)
	if isGiven(command, "database-url") && findFlag(command, "database-url").Target.String() != vars["DATABASE_URL"] {
		return false
	}
	dir := findFlag(command, "data-dir").Target.String()
	_, absent := os.Stat(dir)
	if (absent == nil || isGiven(command, "data-dir")) && !containsFile([]string{dir}, vars["DATA_DIR"]) {
		return false
	}
	config.SetDefaults(vars)
	return true
}

// isGiven reports whether a flag of the command is on the command line or in the environment.
func isGiven(command *kong.Context, name string) bool {
	flag := findFlag(command, name)
	return slices.ContainsFunc(command.Path, func(p *kong.Path) bool { return p.Flag == flag }) ||
		slices.ContainsFunc(flag.Envs, func(variable string) bool { return os.Getenv(variable) != "" })
}

func findFlag(command *kong.Context, name string) *kong.Flag {
	flags := command.Flags()
	return flags[slices.IndexFunc(flags, func(f *kong.Flag) bool { return f.Name == name })]
}
