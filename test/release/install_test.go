package release

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"catbird/test/servers"
	"catbird/test/tier"
)

// documentedURL is the directory of the repository in docs/install.md.
const documentedURL = "https://git.example.com/chat/"

// printedVariable matches a variable for the shell in the output of catbird-server dev.
var printedVariable = regexp.MustCompile(`^ +(?:export )?(\w+=\S+)$`)

// startServer runs catbird-server dev from directory, and returns the variables that it prints.
func startServer(t *testing.T, directory string) (env []string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), scriptTimeout)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, "./catbird-server", "dev")
	cmd.Dir, cmd.Stderr = directory, t.Output()
	cmd.Env = []string{"SERVER_PORT=0", "INTERNAL_PORT=0", "LEASE_TTL=10s", "TMPDIR=" + t.TempDir()}
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGINT) }, time.Minute
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // it returns the error of the context
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if strings.Contains(lines.Text(), "Ctrl-C") {
			return env
		}
		if m := printedVariable.FindStringSubmatch(lines.Text()); m != nil {
			env = append(env, m[1])
		}
	}
	t.Fatal("the server did not start")
	return nil
}

// buildAndStartServer is like startServer, with the server of this checkout.
func buildAndStartServer(t *testing.T) (env []string) {
	t.Helper()
	directory := t.TempDir()
	shell(t, moduleRoot, `CGO_ENABLED=0 go build -trimpath -buildvcs=false -o "$bin" ./cmd/catbird-server`, "bin="+directory)
	return startServer(t, directory)
}

// checkQuickstart runs the terminal commands of the quickstart in an unpacked archive.
func checkQuickstart(t *testing.T, directory string) {
	if _, err := exec.LookPath("curl"); err != nil {
		if err := servers.InstallPackages(t.Context(), t.Output(), []string{"curl"}, errors.New("the quickstart needs curl")); err != nil {
			t.Fatal(err)
		}
	}
	script := documentedCommands(t, readFile(t, directory, "docs/api.md"), "curl -H")
	sent := regexp.MustCompile(`"\$bytes": "([^"]+)"`).FindStringSubmatch(script)
	if sent == nil {
		t.Fatalf("the quickstart sends no message:\n%s", script)
	}
	const strict = `curl() { command curl --silent --show-error --fail-with-body --max-time 60 "$@"; echo; }` + "\n"
	out := strings.TrimSpace(shell(t, directory, strict+script, startServer(t, directory)...))
	if last := out[strings.LastIndex(out, "\n")+1:]; !strings.Contains(last, `"messages"`) || !strings.Contains(last, sent[1]) {
		t.Errorf("the last command does not return the message:\n%s", out)
	}
}

// goEnvironment returns variables with which git finds repo at documentedURL, and go uses an empty
// module cache. Other modules come from the usual cache if it has them.
func goEnvironment(t *testing.T, repo repository) []string {
	t.Helper()
	proxy := shell(t, moduleRoot, `printf 'file://%s/cache/download,%s' "$(go env GOMODCACHE)" "$(go env GOPROXY)"`)
	return []string{
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://" + filepath.Dir(repo.root) + "/.insteadOf", "GIT_CONFIG_VALUE_0=" + documentedURL,
		"GIT_ALLOW_PROTOCOL=file:https", "GOPROXY=" + proxy, "GOMODCACHE=" + t.TempDir(), "GOFLAGS=-modcacherw -trimpath", "CGO_ENABLED=0",
	}
}

// The go command refuses a whole module because of one file, such as one named nul.
func TestGoModuleCanBeDownloaded(t *testing.T) {
	shell(t, t.TempDir(), "GOPRIVATE=git.example.com go mod download git.example.com/chat/catbird.git@main", goEnvironment(t, copyRepository(t))...)
}

func TestGoClientFromGit(t *testing.T) {
	tier.Long(t, "compiles and installs")
	app, env := repository{t, t.TempDir()}, goEnvironment(t, copyRepository(t))
	shell(t, app.root, "go mod init app")
	app.write("go.sum", readRepoFile(t, "go.sum")) // so that the checksum database is not needed
	app.write("main.go", readFile(t, "testdata", "send.go.txt"))
	shell(t, app.root, documentedCommands(t, readRepoFile(t, "docs/install.md"), "go mod edit")+"go build", env...)
	if out := shell(t, app.root, "./app", buildAndStartServer(t)...); out != "did:plc:alice: hello from Go\n" {
		t.Errorf("got %q", out)
	}
}

func TestTypeScriptClient(t *testing.T) {
	tier.Long(t, "compiles and installs")
	shell(t, moduleRoot, "sh tools/npm.sh --version") // installs Node if it is missing or too old
	path := "PATH=" + repoPath(t, ".tools/conda/nodejs-22/bin") + ":" + os.Getenv("PATH")
	repo, page := copyRepository(t), readRepoFile(t, "docs/install.md")
	install := func(t *testing.T, script string) {
		app := repository{t, t.TempDir()}
		app.write("package.json", "{}")
		app.write("send.mts", readFile(t, "testdata", "send.mts"))
		shell(t, app.root, script, path)
		// Compiling the app checks the types of the package.
		shell(t, app.root, `"$modules/.bin/tsc" --strict --skipLibCheck --module nodenext --target es2022 --types node --typeRoots "$modules/@types" send.mts`,
			path, "modules="+repoPath(t, "clients/typescript/node_modules"))
		if out := shell(t, app.root, "node send.mjs", append(buildAndStartServer(t), path)...); !strings.HasSuffix(out, "did:plc:alice: hello from Node\n") {
			t.Errorf("got %q", out)
		}
		// The command reaches this error only after it has loaded the library.
		if out := shell(t, app.root, "npx --no catbird chats 2>&1 || true", path, "CATBIRD_HOME=home"); !strings.Contains(out, "run catbird login") {
			t.Errorf("the command printed %q", out)
		}
	}
	t.Run("git", func(t *testing.T) {
		install(t, strings.ReplaceAll(documentedCommands(t, page, "npm install git+"), documentedURL, "file://"+filepath.Dir(repo.root)+"/"))
	})
	t.Run("tarball", func(t *testing.T) {
		shell(t, repo.root, documentedCommands(t, page, "npm ci --ignore-scripts"), path)
		install(t, "npm install '"+repo.root+"'/clients/typescript/catbird-client-*.tgz")
	})
}

// The package.json in the root describes the same package as the one in clients/typescript.
func TestPackageFilesAgree(t *testing.T) {
	const directory = "clients/typescript/"
	var root, client map[string]json.RawMessage
	text := strings.ReplaceAll(readRepoFile(t, "package.json"), `"`+directory+`package.json",`, "")
	err := errors.Join(
		json.Unmarshal([]byte(strings.ReplaceAll(text, directory, "")), &root),
		json.Unmarshal([]byte(readRepoFile(t, directory+"package.json")), &client),
	)
	if err != nil {
		t.Fatal(err)
	}
	fields := maps.Clone(root)
	maps.Copy(fields, client)
	for _, name := range []string{"//", "private", "type", "scripts", "prettier", "devDependencies"} {
		delete(fields, name)
	}
	compact := func(value json.RawMessage) string { return strings.Join(strings.Fields(string(value)), " ") }
	for name := range fields {
		if got, want := compact(root[name]), compact(client[name]); got != want {
			t.Errorf("%s is %s in package.json, but %s in %spackage.json", name, got, want, directory)
		}
	}
}
