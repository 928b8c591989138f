package release

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func TestNodeIsDownloadedAndVerified(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("tools/node.sh installs Node only on Linux")
	}
	mirror, root := t.TempDir(), t.TempDir()
	shell(t, mirror, `mkdir latest-v26.x && cd latest-v26.x && for arch in x64 arm64; do
		name=node-v26.1.2-linux-$arch
		mkdir -p $name/bin && printf '#!/bin/sh\necho v26.1.2\n' >$name/bin/node && chmod +x $name/bin/node
		tar -czf $name.tar.gz $name
	done && sha256sum *.tar.gz >../right && sed 's/^[0-9a-f]\{8\}/00000000/' ../right >SHASUMS256.txt`)
	server := httptest.NewServer(http.FileServer(http.Dir(mirror)))
	defer server.Close()
	env := []string{"NODEJS_ORG_MIRROR=" + server.URL, "no_proxy=127.0.0.1"}
	shell(t, root, `mkdir tools && cp "$SCRIPT" tools/`, "SCRIPT="+repoPath(t, "tools/node.sh"))

	if out, err := tryShell(t, root, "sh tools/node.sh 2>&1", env...); err == nil || !strings.Contains(out+err.Error(), "wrong checksum") {
		t.Fatalf("with a wrong checksum: %q, %v", out, err)
	}
	if left, err := os.ReadDir(filepath.Join(root, ".tools")); err != nil || len(left) > 0 {
		t.Fatalf("a failed download has left %v, %v", left, err)
	}

	shell(t, mirror, "cp right latest-v26.x/SHASUMS256.txt")
	for range 2 { // the second run needs no server
		if out := shell(t, root, `"$(sh tools/node.sh)/bin/node"`, env...); strings.TrimSpace(out) != "v26.1.2" {
			t.Fatalf("the installed program printed %q", out)
		}
		server.Close()
	}
}

func TestTheLibraryOfNodeIsInstalled(t *testing.T) {
	root := t.TempDir()
	shell(t, root, `mkdir -p tools clients/typescript path nodejs/bin && cp "$SCRIPT" tools/
		touch clients/typescript/package-lock.json && mkdir clients/typescript/node_modules && touch clients/typescript/node_modules/.installed
		for name in sh dirname cmp; do ln -s "$(command -v $name)" path/; done
		program() { printf '#!/bin/sh\n%s\n' "$2" >"$1" && chmod +x "$1"; }
		program tools/node.sh "echo $PWD/nodejs"
		program nodejs/bin/node "test -e $PWD/libatomic1"
		program nodejs/bin/npm 'node && echo "ran $1"'
		program path/curl false
		program path/id 'echo $ID'
		program path/apt-get 'for last; do :; done; : >"./$last"'`, "SCRIPT="+repoPath(t, "tools/npm.sh"))
	const run = "PATH=$PWD/path sh tools/npm.sh build"
	if out, err := tryShell(t, root, run, "ID=1000"); err == nil || !strings.Contains(out, "libatomic1 is missing") {
		t.Fatalf("without root: %q, %v", out, err)
	}
	if out := shell(t, root, run, "ID=0"); !strings.Contains(out, "ran build") {
		t.Fatalf("as root: %q", out)
	}
}
