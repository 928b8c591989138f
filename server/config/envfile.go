package config

import (
	"os"
	"strings"
)

// EnvFile is where an installation with systemd keeps its settings.
const EnvFile = "/etc/catbird/catbird.env"

// ReadEnvFile returns the variables in a file that has the syntax of systemd's EnvironmentFile. The last
// assignment of a name counts. Like systemd, it skips lines without "=". Unlike systemd, it keeps invalid names, such
// as "export DATA_DIR", so that the caller can report them. The error is that of [os.ReadFile].
func ReadEnvFile(path string) (map[string]string, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return ParseEnvFile(string(text)), nil
}

const (
	envBlanks   = " \t"
	envNewlines = "\r\n"
)

// ParseEnvFile is like [ReadEnvFile] for the content of a file.
func ParseEnvFile(text string) map[string]string {
	vars := map[string]string{}
	for _, line := range parseEnvLines(text) {
		if line.assigns {
			vars[line.name] = line.value
		}
	}
	return vars
}

// envLine is a line that is neither empty nor a comment, with the lines over which its value continues.
type envLine struct {
	number      int
	name, value string // without "=", name is the whole line
	assigns     bool
}

func parseEnvLines(all string) (lines []envLine) {
	for text := all; ; {
		text = strings.TrimLeft(text, envBlanks+envNewlines)
		if text == "" {
			return lines
		}
		first := text[:strings.IndexAny(text+"\n", envNewlines)]
		name, _, assigns := strings.Cut(first, "=")
		line := envLine{number: 1 + strings.Count(all[:len(all)-len(text)], "\n"), name: strings.TrimRight(name, envBlanks), assigns: assigns}
		comment := strings.IndexAny(strings.TrimPrefix(first, string(byteOrderMark)), "#;") == 0
		if assigns && !comment {
			line.value, text = cutEnvValue(text[len(name)+1:])
		} else {
			text = text[len(first):]
		}
		if !comment && trim(first) != "" {
			lines = append(lines, line)
		}
	}
}

// cutEnvValue splits text after its first value: any number of quoted parts, and then unquoted text up to the end
// of the line.
func cutEnvValue(text string) (value, rest string) {
	for {
		text = strings.TrimLeft(text, envBlanks)
		var part string
		switch {
		case strings.HasPrefix(text, `'`):
			part, text, _ = strings.Cut(text[1:], `'`)
		case strings.HasPrefix(text, `"`):
			part, text = cutDoubleQuoted(text[1:])
		default:
			part, text = cutUnquoted(text)
			return value + part, text
		}
		value += part
	}
}

// cutDoubleQuoted splits text at the closing quote. A backslash escapes only what it does in a shell.
func cutDoubleQuoted(text string) (value, rest string) {
	var b []byte
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			return string(b), text[i+1:]
		case c == '\\' && i+1 < len(text) && strings.IndexByte("\"\\`$\n", text[i+1]) >= 0:
			if i++; text[i] != '\n' {
				b = append(b, text[i])
			}
		default:
			b = append(b, c)
		}
	}
	return string(b), ""
}

// cutUnquoted splits text at the end of the line, and drops the blanks before it. A backslash escapes any character,
// or continues the line.
func cutUnquoted(text string) (value, rest string) {
	var b []byte
	i, length := 0, 0
	for ; i < len(text) && strings.IndexByte(envNewlines, text[i]) < 0; i++ {
		escaped := text[i] == '\\'
		if escaped {
			i++
		}
		if i < len(text) && strings.IndexByte(envNewlines, text[i]) < 0 {
			b = append(b, text[i])
		}
		if escaped || strings.IndexByte(envBlanks, text[i]) < 0 {
			length = len(b)
		}
	}
	return string(b[:length]), text[min(i, len(text)):]
}
