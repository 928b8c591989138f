package install

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/rest"
)

// timeout bounds each command, and the start of the control plane.
const timeout = 5 * time.Minute

var (
	programs = []string{"etcd", "kube-apiserver", "kube-controller-manager", "kubectl", "helm"}
	packages = []string{"etcd=3.4", "kubernetes-server=1.34", "kubernetes-client=1.34", "kubernetes-helm=4"} // of conda-forge
)

const kubeconfig = `apiVersion: v1
kind: Config
current-context: test
contexts: [{name: test, context: {cluster: test, user: test}}]
clusters: [{name: test, cluster: {server: %q, certificate-authority: apiserver.crt}}]
users: [{name: test, user: {token: %q}}]
`

// cluster is a Kubernetes control plane.
type cluster struct {
	bin, dir string
	config   *rest.Config
}

// findPrograms returns the directory in TEST_KUBERNETES, or else one into which it installs the programs.
func findPrograms(t *testing.T) string {
	if dir := os.Getenv("TEST_KUBERNETES"); dir != "" {
		return dir
	}
	cache, err := os.UserCacheDir()
	check(t, err)
	prefix := filepath.Join(cache, "catbird-kubernetes")
	bin := filepath.Join(prefix, "bin")
	for _, name := range programs {
		if _, err := os.Stat(filepath.Join(bin, name)); err == nil {
			continue
		}
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		args := append([]string{"create", "-y", "-q", "-p", prefix, "--override-channels", "-c", "conda-forge"}, packages...)
		out, err := exec.CommandContext(ctx, "micromamba", args...).CombinedOutput()
		cancel()
		if err != nil {
			t.Fatalf("install micromamba, or set TEST_KUBERNETES to a directory with %s: %v: %s", strings.Join(programs, ", "), err, out)
		}
	}
	return bin
}

// startCluster starts a control plane that stops with the test.
func startCluster(t *testing.T) *cluster {
	c := &cluster{bin: findPrograms(t), dir: t.TempDir()}
	ports := freePorts(t, 3)
	etcd, peers, token := "http://127.0.0.1:"+ports[0], "http://127.0.0.1:"+ports[1], rand.Text()
	c.config = &rest.Config{
		Host: "https://127.0.0.1:" + ports[2], BearerToken: token, Timeout: time.Minute,
		TLSClientConfig: rest.TLSClientConfig{CAFile: filepath.Join(c.dir, "apiserver.crt")},
	}
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	check(t, err)
	for name, text := range map[string]string{
		"accounts.key": string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})),
		"tokens.csv":   token + ",admin,admin,system:masters\n",
		"kubeconfig":   fmt.Sprintf(kubeconfig, c.config.Host, token),
	} {
		check(t, os.WriteFile(filepath.Join(c.dir, name), []byte(text), 0o600))
	}
	c.start(t, "etcd", "--data-dir=etcd", "--listen-client-urls="+etcd, "--advertise-client-urls="+etcd,
		"--listen-peer-urls="+peers, "--initial-advertise-peer-urls="+peers, "--initial-cluster=default="+peers)
	c.start(t, "kube-apiserver", "--etcd-servers="+etcd, "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--secure-port="+ports[2],
		"--endpoint-reconciler-type=none", "--cert-dir=.", "--token-auth-file=tokens.csv", "--authorization-mode=RBAC",
		"--service-cluster-ip-range=10.96.0.0/16", "--service-account-issuer=test",
		"--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key")
	c.awaitReady(t)
	c.start(t, "kube-controller-manager", "--kubeconfig=kubeconfig", "--secure-port=0", "--leader-elect=false", "--flex-volume-plugin-dir=plugins",
		"--controllers=statefulset,job,serviceaccount,disruption,horizontalpodautoscaling,garbagecollector", "--horizontal-pod-autoscaler-sync-period=2s")
	return c
}

func (c *cluster) awaitReady(t *testing.T) {
	limit := time.After(timeout)
	for {
		out, err := c.try(t, "", "kubectl", "get", "--raw=/readyz")
		if err == nil {
			return
		}
		select {
		case <-limit:
			t.Fatalf("the API server is not ready: %s", out)
		case <-time.After(time.Second):
		}
	}
}

// start starts a server. A shell kills it when its input closes, which happens even if the test is killed.
func (c *cluster) start(t *testing.T, program string, args ...string) {
	const script = `"$@" </dev/null & read -r _; kill -KILL $!; wait`
	cmd := exec.CommandContext(context.WithoutCancel(t.Context()), "sh", append([]string{"-c", script, "sh", filepath.Join(c.bin, program)}, args...)...)
	var log bytes.Buffer
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = c.dir, c.environment(), &log, &log
	input, err := cmd.StdinPipe()
	check(t, err)
	check(t, cmd.Start())
	t.Cleanup(func() {
		check(t, input.Close())
		check(t, cmd.Wait())
		if t.Failed() {
			t.Logf("the end of the log of %s:\n%s", program, log.Bytes()[max(0, log.Len()-2000):])
		}
	})
}

// environment keeps the programs away from the user's clusters and settings.
func (c *cluster) environment() []string {
	return []string{"HOME=" + c.dir, "KUBECONFIG=" + filepath.Join(c.dir, "kubeconfig"), "PATH=" + c.bin + ":" + os.Getenv("PATH")}
}

// try runs kubectl or helm, and returns its output.
func (c *cluster) try(t *testing.T, input, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, filepath.Join(c.bin, program), args...)
	cmd.Env, cmd.Stdin = c.environment(), strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func freePorts(t *testing.T, n int) (ports []string) {
	for range n {
		l, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
		check(t, err)
		defer l.Close()
		ports = append(ports, strconv.Itoa(l.Addr().(*net.TCPAddr).Port))
	}
	return ports
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
