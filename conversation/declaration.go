package conversation

import "reflect"

// Declaration describes a type of [Command] to the packages that forward, count and log commands.
type Declaration struct {
	// Op names the command in metrics, in the database and in calls between nodes.
	Op Op
	// Name names the command in log lines about actors.
	Name string
	// LogLine returns the log line for a successful change.
	LogLine func(Result) string
	// Type is the command's struct. The tags of its fields define the wire form.
	Type reflect.Type
	// Decode returns the command that unmarshal reads from data.
	Decode func(data []byte, unmarshal func([]byte, any) error) (Command, error)
}

// declarations is complete once the package is initialized.
var declarations []Declaration

// declare adds C to [Commands]. Call it in a package-level declaration next to C.
func declare[C Command](name string, logLine func(Result) string) Declaration {
	var zero C
	d := Declaration{
		Op: zero.Op(), Name: name, LogLine: logLine, Type: reflect.TypeFor[C](),
		Decode: func(data []byte, unmarshal func([]byte, any) error) (Command, error) {
			var c C
			err := unmarshal(data, &c)
			return c, err
		},
	}
	declarations = append(declarations, d)
	return d
}

// Commands returns the declarations of all commands. The caller must not change the slice.
func Commands() []Declaration { return declarations }

// CommandOf returns the declaration of the command with that operation.
func CommandOf(op Op) (d Declaration, ok bool) {
	for _, d := range declarations {
		if d.Op == op {
			return d, true
		}
	}
	return Declaration{}, false
}
