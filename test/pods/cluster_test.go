package pods

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const (
	// tools is the directory that prepare.sh fills.
	tools = "../../.tools/pods"
	logs  = tools + "/logs"
	// host is the test's address on the bridge of isolate.sh.
	host = "10.0.0.1"
	// patience bounds each command and each wait. It is Helm's default.
	patience = 5 * time.Minute
)

const kubeconfig = `apiVersion: v1
kind: Config
current-context: test
contexts: [{name: test, context: {cluster: test, user: test}}]
clusters: [{name: test, cluster: {server: "https://` + host + `:6443", certificate-authority: apiserver.crt}}]
users: [{name: test, user: {token: %q}}]
`

// corefile has the usual cache of 30 seconds, and forwards nothing.
const corefile = `. {
	bind ` + host + `
	errors
	kubernetes cluster.local {
		kubeconfig kubeconfig
		ttl 30
	}
	cache 30
	loadbalance
}
`

// cluster is Kubernetes with the nodes machine1 and machine2.
type cluster struct {
	bin, dir string
	cutPower func() // of machine2
}

// startCluster starts a cluster that stops with the test.
func startCluster(t *testing.T) *cluster {
	bin, err := filepath.Abs(tools + "/bin")
	check(t, err)
	check(t, os.RemoveAll(logs))
	check(t, os.Mkdir(logs, 0o755))
	c := &cluster{bin: bin, dir: t.TempDir()}
	c.startControlPlane(t)
	disks := []string{c.write(t, "files.tar", archive(t, map[string][]byte{
		"boot.sh":       readFile(t, "testdata/boot.sh"),
		"kubeconfig":    readFile(t, filepath.Join(c.dir, "kubeconfig")),
		"apiserver.crt": readFile(t, filepath.Join(c.dir, "apiserver.crt")),
	}))}
	disks = append(disks, c.write(t, "sandbox.tar", sandboxImage(t)), c.write(t, "previous.tar", previous.image(t)), c.write(t, "current.tar", current.image(t)))
	postgres, redis := serverImages(t)
	disks = append(disks, c.write(t, "postgres.tar", postgres), c.write(t, "redis.tar", redis))
	c.boot(t, 1, disks)
	c.cutPower = c.boot(t, 2, disks)
	c.retry(t, "kubectl", "wait", "node/machine1", "node/machine2", "--for=condition=Ready", "--timeout=10s")
	c.run(t, "kubectl", "label", "namespace/default", "pod-security.kubernetes.io/enforce=restricted")
	return c
}

func (c *cluster) startControlPlane(t *testing.T) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	check(t, err)
	token := rand.Text()
	c.write(t, "accounts.key", pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}))
	c.write(t, "tokens.csv", []byte(token+",admin,admin,system:masters\n"))
	c.write(t, "kubeconfig", fmt.Appendf(nil, kubeconfig, token))
	c.write(t, "Corefile", []byte(corefile))
	start := func(program string, args ...string) { c.start(t, program, filepath.Join(c.bin, program), args...) }
	start("etcd", "--data-dir=etcd", "--heartbeat-interval=500", "--election-timeout=2500")
	start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address="+host, "--advertise-address="+host,
		"--cert-dir=.", "--token-auth-file=tokens.csv", "--authorization-mode=RBAC", "--service-cluster-ip-range=10.96.0.0/16",
		"--kubelet-preferred-address-types=InternalIP", "--service-account-issuer=test",
		"--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key")
	c.retry(t, "kubectl", "get", "--raw=/readyz")
	start("kube-controller-manager", "--kubeconfig=kubeconfig", "--secure-port=0", "--leader-elect=false", "--flex-volume-plugin-dir=plugins")
	start("kube-scheduler", "--kubeconfig=kubeconfig", "--secure-port=0", "--leader-elect=false")
	start("coredns")
}

// boot starts machine n. The first of disks has boot.sh, and the others are images. Its own disk stays unchanged.
func (c *cluster) boot(t *testing.T, n int, disks []string) (cutPower func()) {
	machine := filepath.Join(c.bin, "../machine")
	const fast = "quiet mitigations=off apparmor=0 audit=0 init_on_alloc=0 norandmaps tsc=reliable fsck.mode=skip"
	args := []string{
		"-accel", "tcg,tb-size=1024", "-cpu", "Westmere", "-m", "4G", "-nodefaults", "-no-reboot", "-display", "none",
		"-device", "virtio-rng-pci", "-serial", "stdio", "-kernel", machine + "/kernel", "-initrd", machine + "/initrd",
		"-append", fmt.Sprintf("root=/dev/vda rw init=/start console=ttyS0 net.ifnames=0 %s MACHINE=%d", fast, n),
		"-netdev", fmt.Sprintf("tap,id=bridge,ifname=tap%d,script=no,downscript=no", n),
		"-device", fmt.Sprintf("virtio-net-pci,netdev=bridge,romfile=,mac=52:54:00:00:00:0%d", n),
		"-drive", "if=virtio,format=raw,snapshot=on,file=" + machine + "/disk",
	}
	for _, disk := range disks {
		args = append(args, "-drive", "if=virtio,format=raw,readonly=on,file="+disk)
	}
	return c.start(t, fmt.Sprint("machine", n), "qemu-system-x86_64", args...)
}

func (c *cluster) write(t *testing.T, name string, data []byte) (path string) {
	path = filepath.Join(c.dir, name)
	check(t, os.WriteFile(path, data, 0o600))
	return path
}

// start runs a server until the test ends or kill is called.
func (c *cluster) start(t *testing.T, name, program string, args ...string) (kill func()) {
	log, err := os.Create(filepath.Join(logs, name+".log"))
	check(t, err)
	ctx, kill := context.WithCancel(t.Context())
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = c.dir, c.environment(), log, log
	check(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Wait() // it reports the kill
		check(t, log.Close())
	})
	return kill
}

// environment keeps the programs away from the user's clusters and settings.
func (c *cluster) environment() []string {
	return []string{"HOME=" + c.dir, "TMPDIR=" + c.dir, "KUBECONFIG=" + filepath.Join(c.dir, "kubeconfig")}
}

// try runs kubectl or helm, and returns its output.
func (c *cluster) try(t *testing.T, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, filepath.Join(c.bin, program), args...)
	cmd.Env = c.environment()
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s %s: %w\n%s", program, strings.Join(args, " "), err, out)
	}
	return string(out), err
}

func (c *cluster) run(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := c.try(t, program, args...)
	check(t, err)
	return out
}

// retry runs a command until it succeeds.
func (c *cluster) retry(t *testing.T, program string, args ...string) {
	t.Helper()
	await(t, func() error {
		_, err := c.try(t, program, args...)
		return err
	})
}

// get returns a field of the objects that kubectl get finds with args.
func (c *cluster) get(t *testing.T, field string, args ...string) string {
	t.Helper()
	return c.run(t, "kubectl", append([]string{"get", "--output=jsonpath={" + field + "}"}, args...)...)
}

// await calls condition until it returns nil.
func await(t *testing.T, condition func() error) {
	t.Helper()
	limit := time.After(patience)
	for err := condition(); err != nil; err = condition() {
		select {
		case <-limit:
			t.Fatalf("after %v: %v", patience, err)
		case <-time.After(2 * time.Second):
		}
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
