package charttest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"catbird/charts/test/chart"
)

func TestVolumeOfTheBackups(t *testing.T) {
	const own = "\nextraVolumes: [{name: backups, emptyDir: {}}]\nextraVolumeMounts: [{name: backups, mountPath: /backups/}]"
	for _, tt := range []struct{ embedded, more, dir, size string }{
		{"", "", "/backups", "4Gi"},
		{"size: 500M", "", "/backups", "2Gi"},
		{"size: 10Gi", "", "/backups", "23Gi"},
		{"backupSize: 1500Mi", "", "/backups", "1500Mi"},
		{"", "config: {BACKUP_DIR: /backups2}" + own, "/backups2", "4Gi"},
		{"", "extraEnv: [{name: BACKUP_DIR, value: /other}]", "/other", "4Gi"},
		{"", "config: {BACKUP_DAYS: 0}", "", ""},
		{"", own, "", ""},
		{"", "config: {BACKUP_DIR: /backups/catbird}" + own, "", ""},
	} {
		text := "replicas: 1\nredis: {enabled: false}\ndatabase: {embedded: {enabled: true, storageClass: fast, " + tt.embedded + "}}\n" + tt.more
		objects, set := render(t, text).Objects, renderNodes(t, text, "catbird")
		checkReferences(t, objects)
		var dir, size string
		for _, mount := range set.container.VolumeMounts {
			if mount.Name == "nightly" {
				dir = mount.MountPath
			}
		}
		if claim, err := chart.Find[corev1.PersistentVolumeClaim](objects, "catbird-nightly"); err == nil {
			size = claim.Spec.Resources.Requests.Storage().String()
			if *claim.Spec.StorageClassName != "fast" || set.variables["BACKUP_DIR"] != dir || set.variables["BACKUP_SHARE_FILES"] != "true" {
				t.Errorf("%+v: the claim is %+v, and the settings are %v", tt, claim.Spec, set.variables)
			}
		}
		if dir != tt.dir || size != tt.size {
			t.Errorf("%+v: the claim has the size %q, at %q", tt, size, dir)
		}
		if len(set.VolumeClaimTemplates) != 1 {
			t.Errorf("%+v: an upgrade cannot add to volumeClaimTemplates", tt)
		}
	}
}

// awaitBackup returns the first nightly backup in dir.
func awaitBackup(t *testing.T, dir string) string {
	t.Helper()
	for deadline := time.After(time.Minute); ; {
		if found, _ := filepath.Glob(dir + "/nightly-*.db"); len(found) > 0 {
			return found[0]
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-deadline:
			t.Fatal("the pod makes no backup")
		}
	}
}

func restoreAsInTheManual(t *testing.T, dataDir, backup string) {
	t.Helper()
	script := regexp.MustCompile(`(?m)^    mkdir /data/.*\n.*`).FindString(readFile(t, repository+"/docs/kubernetes.md"))
	script = strings.NewReplacer("/data", dataDir, "/tmp/catbird-server", serverBinary(t), "/backups/nightly-20270101-020000.db", backup).Replace(script)
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "Restored") || strings.Contains(string(out), "undone") {
		t.Errorf("%s: %v: %s", script, err, out)
	}
}
