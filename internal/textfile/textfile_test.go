package textfile

import (
	"os"
	"path/filepath"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestRead(t *testing.T) {
	for name, content := range map[string]string{
		"plain": "ä\nb\n", "Windows": "\ufeffä\r\nb\r\n", "old Mac": "ä\rb\r", "joined": "\ufeffä\n\ufeffb\n",
		"UTF-16LE": "\xff\xfe\xe4\x00\r\x00\n\x00b\x00\n\x00", "UTF-16BE": "\xfe\xff\x00\xe4\x00\n\x00b\x00\n",
	} {
		path := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if text, err := Read(path); text != "ä\nb\n" || err != nil {
			t.Errorf("%s: got %q, %v", name, text, err)
		}
	}
}
