// Package textfile reads the files that people write.
//
// The file of settings does not use it: systemd reads that file too, and Catbird must see what systemd sees.
package textfile

import (
	"io"
	"os"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

var cleaner = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\ufeff", "") // joined files have several byte order marks

// Read returns the text of a file in UTF-8 or, with a byte order mark, in UTF-16. Its lines end with "\n". The name "-"
// stands for standard input.
func Read(name string) (string, error) {
	var data []byte
	var err error
	if name == "-" {
		data, err = io.ReadAll(os.Stdin)
	} else {
		data, err = os.ReadFile(name)
	}
	if err == nil {
		data, _, err = transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	}
	return cleaner.Replace(string(data)), err
}
