package servers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// Bucket is an empty bucket, with a key for it.
type Bucket struct {
	Endpoint, Name, AccessKeyID, SecretAccessKey string
}

// SeaweedFS starts an S3 server with one bucket. The test's cleanup stops it. The program weed must be on the PATH,
// or be named by TEST_WEED.
func SeaweedFS(t testing.TB) Bucket {
	t.Helper()
	b := Bucket{Name: "catbird", AccessKeyID: "catbird", SecretAccessKey: "seaweedfs-secret"}
	s, err := startSeaweedFS(b)
	if err != nil {
		t.Fatalf("this test needs SeaweedFS: %v", err)
	}
	t.Cleanup(s.Close)
	b.Endpoint = s.URL()
	return b
}

func startSeaweedFS(b Bucket) (*Server, error) {
	program, err := weedProgram()
	if err != nil {
		return nil, err
	}
	ports, err := freePorts(8)
	if err != nil {
		return nil, err
	}
	dir, err := createWorkDir("seaweedfs", nil)
	if err != nil {
		return nil, err
	}
	s3 := net.JoinHostPort("127.0.0.1", ports[6])
	s := &Server{
		name: "SeaweedFS", dir: dir, url: "http://" + s3, stopSignal: "KILL", killSignal: syscall.SIGKILL,
		program: []string{
			"env", "AWS_ACCESS_KEY_ID=" + b.AccessKeyID, "AWS_SECRET_ACCESS_KEY=" + b.SecretAccessKey,
			program, "server", "-s3", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.peers=none",
			"-master.volumeSizeLimitMB=512", "-volume.max=32", "-volume.minFreeSpace=0", "-s3.port.iceberg=0",
			"-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock",
		},
		ready: func(ctx context.Context, _ string) error {
			return errors.Join(pingPort(ctx, s3), checkVolumeServer(ctx, ports[0], ports[2]))
		},
	}
	for i, part := range []string{"master", "volume", "filer", "s3"} {
		s.program = append(s.program, "-"+part+".port="+ports[2*i], "-"+part+".port.grpc="+ports[2*i+1])
	}
	if err = s.Start(); err == nil {
		err = createBucket(program, "127.0.0.1:"+ports[0]+"."+ports[1], "127.0.0.1:"+ports[4]+"."+ports[5], b.Name)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// checkVolumeServer fails until the volume server has registered with the master. Uploads fail before that.
func checkVolumeServer(ctx context.Context, masterPort, volumePort string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://127.0.0.1:"+masterPort+"/dir/status", nil)
	if err != nil {
		return err
	}
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }() // it was only read
	status, err := io.ReadAll(resp.Body)
	if err == nil && !strings.Contains(string(status), "127.0.0.1:"+volumePort) {
		return errors.New("the master has no volume server")
	}
	return err
}

func createBucket(program, master, filer, name string) error {
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	shell := exec.CommandContext(ctx, program, "shell", "-master="+master, "-filer="+filer)
	shell.Stdin = strings.NewReader("s3.bucket.create -name " + name + "\n")
	if out, err := shell.CombinedOutput(); err != nil {
		return fmt.Errorf("create a bucket: %w: %s", err, lastLine(out))
	}
	return nil
}

func freePorts(n int) (ports []string, err error) {
	for len(ports) < n {
		_, port, err := FreeAddress()
		if err != nil {
			return nil, err
		}
		if !slices.Contains(ports, port) {
			ports = append(ports, port)
		}
	}
	return ports, nil
}

// weedProgram returns the path of weed. Debian has no package, so it installs conda-forge's if micromamba exists.
func weedProgram() (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = os.TempDir()
	}
	prefix := filepath.Join(cache, "catbird-seaweedfs")
	installed := filepath.Join(prefix, "bin", "weed")
	lock, err := os.OpenFile(filepath.Join(os.TempDir(), "catbird-install-seaweedfs.lock"), os.O_CREATE|os.O_RDONLY, 0o644)
	if err != nil {
		return "", err
	}
	defer func() { _ = lock.Close() }() // releases the lock
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", err
	}
	for _, name := range []string{os.Getenv("TEST_WEED"), "weed", installed} {
		if path, err := exec.LookPath(name); err == nil {
			return path, nil
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	install := exec.CommandContext(ctx, "micromamba", "create", "-y", "-q", "-p", prefix, "--override-channels", "-c", "conda-forge", "seaweedfs")
	if out, err := install.CombinedOutput(); err != nil {
		missing := errors.New("put its program weed on the PATH (conda-forge's package seaweedfs has it), or set TEST_WEED")
		return "", fmt.Errorf("%w; installing it failed: %w: %s", missing, err, lastLine(out))
	}
	return installed, nil
}
