package systemd

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The machine has no network, so it gets Go, Node and the dependencies of this clone. Its changes to the clone are lost.
func TestMakeInstallOnATerminal(t *testing.T) {
	if os.Getenv("TEST_NODE") == "" {
		t.Skip("run make test STEP=systemd")
	}
	clone, err := filepath.Abs("../..")
	must(t, err)
	out, err := exec.CommandContext(t.Context(), "go", "env", "GOROOT", "GOMODCACHE", "GOCACHE").Output()
	must(t, err)
	dirs := strings.Split(string(out), "\n")
	m := boot(t, usualLifetime, "--overlay="+clone+"::/opt/clone", "--bind-ro="+filepath.Join(os.Getenv("TEST_NODE"), "../..")+":/opt/node",
		"--bind-ro="+dirs[0]+":/usr/local/go", "--bind-ro="+dirs[1]+":/root/go/pkg/mod", "--bind="+dirs[2]+":/root/.cache/go-build")
	const inClone = "cd /opt/clone; PATH=$PATH:/opt/node/bin; "
	m.fails(inClone+"make install", "name your domain")
	m.run(inClone+`printf '`+alice+`\nyes\n\nhere\n6m\n1 year\n' | script -qec 'stty cols 200; make install `+defaults+`' /dev/null`,
		"This disk has", "6m can mean months or minutes", "is allowed, and may invite", "chat app is served", "deleted after 1 year", "shared files", running)
	m.run(inClone+`make install "OPERATOR_CONTACT=Al O'Neil, \$5" MESSAGE_RETENTION=`, "private, for 1 account", "deleted after 1 year", running)
	m.run("cat"+settings, `OPERATOR_CONTACT="Al O'Neil, \$5"`)
}
