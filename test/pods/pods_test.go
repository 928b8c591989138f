package pods

import (
	"encoding/json"
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	catbird "catbird/clients/go"
	"catbird/router/admin"
	"catbird/test/tier"
)

func TestMain(m *testing.M) {
	tier.LongPackage()
	goleak.VerifyTestMain(m)
}

func TestPods(t *testing.T) {
	if os.Getenv("TEST_PODS") != "isolated" {
		t.Skip("run make test STEP=pods")
	}
	t.Setenv("TEST_DATABASE_URL", "") // that server is outside the network
	r := &release{cluster: startCluster(t), whole: t}
	t.Setenv("TEST_WEED", r.bin+"/weed")
	for _, step := range []struct {
		name     string
		run      func(*testing.T, *release)
		installs bool
	}{
		{name: "trial", run: trial, installs: true},
		{name: "previous-release", run: upgradeFromPreviousRelease, installs: true},
		{name: "helm-test", run: func(t *testing.T, r *release) { r.install(t, current); helmTest(t, r) }, installs: true},
		{name: "restart", run: restart},
		{name: "upgrade-and-rollback", run: upgradeAndRollBack},
		{name: "wrong-settings", run: stageWrongSettings},
		{name: "canary", run: canary},
		{name: "scaling", run: scale},
		{name: "rotation", run: rotateClusterSecret},
		{name: "evictions", run: evictions},
		{name: "drain", run: drain},
		{name: "power", run: losePower}, // last, because it leaves one machine
	} {
		t.Run(step.name, func(t *testing.T) {
			defer func() {
				if r.ready = !t.Failed() && step.name != "trial"; t.Failed() {
					r.saveState(t)
				}
			}()
			if !r.ready && !step.installs {
				r.install(t, current)
			}
			step.run(t, r)
		})
	}
}

func helmTest(t *testing.T, r *release) {
	out := r.run(t, "helm", "test", "catbird", "--logs")
	if !strings.Contains(out, "both members have left") || regexp.MustCompile(`attempts|retries`).MatchString(out) {
		t.Errorf("helm test printed:\n%s", out)
	}
}

func wantVersions(t *testing.T, members []admin.Member, want ...version) {
	t.Helper()
	for i, m := range members {
		if version := want[i].reported(t); m.Version != version {
			t.Errorf("%s has version %s, want %s", m.Name, m.Version, version)
		}
	}
}

// The upgrade also changes a setting, which the pods that are held back must not read.
func upgradeFromPreviousRelease(t *testing.T, r *release) {
	r.install(t, previous)
	r.planned(t, func() {
		r.upgrade(t, "config.LOG_FORMAT=text", "updateStrategy.partition=2")
		r.awaitNodes(t, 3)
		r.replace(t, "catbird-0")
		wantVersions(t, r.awaitNodes(t, 3), previous, previous, current)
		if r.logsText(t, "catbird-0") || !r.logsText(t, "catbird-2") {
			t.Error("the setting has not reached exactly the updated pod")
		}
		r.upgrade(t, "config.LOG_FORMAT=text")
		wantVersions(t, r.awaitNodes(t, 3), current, current, current)
	})
}

// restartAll restarts n nodes as docs/operations.md does.
func (r *release) restartAll(t *testing.T, n int) {
	t.Helper()
	last := r.uid(t, "catbird-0")
	for set := range strings.FieldsSeq(r.run(t, "kubectl", "get", "statefulset", "-l", "app.kubernetes.io/instance=catbird", "-o", "name")) {
		r.run(t, "kubectl", "rollout", "restart", set)
		r.run(t, "kubectl", "rollout", "status", set)
	}
	r.awaitNodes(t, n)
	if r.uid(t, "catbird-0") == last {
		t.Error("catbird-0 was not restarted")
	}
}

func restart(t *testing.T, r *release) { r.planned(t, func() { r.restartAll(t, 3) }) }

func upgradeAndRollBack(t *testing.T, r *release) {
	wantRetention := func(want string) {
		for _, m := range r.awaitNodes(t, 3) {
			if got := r.setting(t, m.Name, "MESSAGE_RETENTION"); got != want {
				t.Errorf("%s has MESSAGE_RETENTION=%s, want %q", m.Name, got, want)
			}
		}
	}
	r.planned(t, func() {
		r.upgrade(t, "config.MESSAGE_RETENTION=240h")
		wantRetention("240h")
		r.run(t, "helm", "rollback", "catbird", "--wait")
		wantRetention("")
	})
}

// The origin lacks its scheme, which stops a node. A node with the other secret would refuse the clients.
func stageWrongSettings(t *testing.T, r *release) {
	reason := regexp.MustCompile(`(?s)Message: .*catbird-server: error: [^\n]*CORS_ORIGINS`)
	r.planned(t, func() {
		serving := r.uid(t, "catbird-2")
		out, err := r.try(t, "helm", "upgrade", "catbird", current.chart(), r.values, "--set=config.MESSAGE_RETENTION=6m")
		if t.Log(out); err == nil || !strings.Contains(out, "6m can mean months or minutes") || r.uid(t, "catbird-2") != serving {
			t.Errorf("the upgrade was not stopped with the server's message: %v", err)
		}
		r.upgrade(t)
		r.upgrade(t, "settingsCheck=never", "updateStrategy.partition=2", "config.CORS_ORIGINS=app.example.org", "jwtSecret.value=another "+jwtSecret)
		await(t, func() error {
			if out, _ := r.try(t, "kubectl", "describe", "pod/catbird-2"); !reason.MatchString(out) { // the output includes the error
				return errors.New("kubectl describe does not show why the pod fails:\n" + out)
			}
			return nil
		})
		uid := r.uid(t, "catbird-0")
		r.run(t, "kubectl", "delete", "pod/catbird-0")
		r.awaitReplaced(t, "catbird-0", uid)
		r.run(t, "helm", "rollback", "catbird")
		r.awaitNodes(t, 3)
	})
}

// The canary differs from the other nodes in its image, its flags and a setting.
func canary(t *testing.T, r *release) {
	stable := func() []string { return []string{r.uid(t, "catbird-0"), r.uid(t, "catbird-1"), r.uid(t, "catbird-2")} }
	before := stable()
	r.planned(t, func() {
		r.upgrade(t, "canary.enabled=true", "canary.tag="+previous.tag(t), "canary.actors.rolloutPercent=50", "canary.config.LOG_FORMAT=text")
		members := r.awaitNodes(t, 4)
		wantVersions(t, members, current, current, current, previous)
		if members[0].RolloutPercent != 100 || members[3].RolloutPercent != 50 {
			t.Errorf("the flags are wrong: %+v", members)
		}
		if !r.logsText(t, "catbird-canary-0") {
			t.Error("the canary lacks its setting")
		}
		r.awaitRequest(t, "catbird-canary-0", "get_convos")
		r.upgrade(t)
		r.awaitNodes(t, 3)
	})
	if !slices.Equal(before, stable()) {
		t.Error("the canary has restarted other pods")
	}
}

func scale(t *testing.T, r *release) {
	r.planned(t, func() {
		r.upgrade(t, "replicas=4")
		r.awaitNodes(t, 4)
		r.upgrade(t, "replicas=2")
		r.awaitNodes(t, 2)
		r.upgrade(t)
		r.awaitNodes(t, 3)
	})
}

func rotateClusterSecret(t *testing.T, r *release) {
	old, next := r.clusterSecret, newSecret()
	r.planned(t, func() {
		r.upgrade(t, "canary.enabled=true")
		helmTest(t, r) // it waits for the canary
		for _, r.clusterSecret = range []string{old + "," + next, next + "," + old, next} {
			patch, err := json.Marshal(map[string]map[string]string{"stringData": {"CLUSTER_SECRET": r.clusterSecret}})
			check(t, err)
			r.run(t, "kubectl", "patch", "secret/catbird-cluster", "--type=merge", "--patch="+string(patch))
			r.restartAll(t, 4)
		}
		r.upgrade(t)
		r.awaitNodes(t, 3)
	})
	if _, err := r.view(t, old); err == nil {
		t.Error("the old secret still works")
	}
}

func evictions(t *testing.T, r *release) {
	r.planned(t, func() {
		uid := r.uid(t, "catbird-0")
		await(t, func() error { return r.evict(t, "catbird-0") })
		if err := r.evict(t, "catbird-1"); err == nil || !strings.Contains(err.Error(), "disruption budget") {
			t.Errorf("a second eviction at the same time: %v", err)
		}
		r.awaitReplaced(t, "catbird-0", uid)
		r.replace(t, "catbird-1")
		r.awaitNodes(t, 3)
	})
}

// It drains the machine that has most of the pods, so that the budget has to delay an eviction.
func drain(t *testing.T, r *release) {
	machines := func() string { return r.get(t, ".items[*].spec.nodeName", "pods", nodePods) }
	machine := "machine1"
	if strings.Count(machines(), machine) < 2 {
		machine = "machine2"
	}
	defer r.run(t, "kubectl", "uncordon", machine)
	r.planned(t, func() {
		r.run(t, "kubectl", "drain", machine, "--ignore-daemonsets", "--delete-emptydir-data")
		r.awaitNodes(t, 3)
	})
	if strings.Contains(machines(), machine) {
		t.Errorf("%s still has pods", machine)
	}
}

// Until Kubernetes notices, the Service sends new connections to the dead pod, so requests without retries fail.
func losePower(t *testing.T, r *release) {
	pod := r.aloneOnMachine2(t)
	uid, url := r.uid(t, pod), "http://"+r.get(t, ".status.podIP", "pod/"+pod)+":8080"
	var cut time.Time
	noticed := func(client string, at time.Time) {
		took := at.Sub(cut)
		t.Logf("the %s client noticed after %.1f s", client, took.Seconds())
		if took < 0 || took > noticeWithin {
			t.Errorf("want at most %v", noticeWithin)
		}
	}
	o := r.underLoad(t, url, func() {
		events := subscribe(t, url)
		cut = time.Now()
		r.cutPower()
		if event, err := events.Next(); err == nil {
			t.Errorf("the dead pod has sent %+v", event)
		}
		noticed("Go", time.Now())
		r.run(t, "kubectl", "wait", "pod/"+pod, "--for=condition=Ready=false", "--timeout="+patience.String())
		t.Logf("Kubernetes noticed after %.0f s", time.Since(cut).Seconds())
		r.run(t, "kubectl", "cordon", "machine2") // the scheduler still picks it for a moment after its pods became unready
		r.run(t, "kubectl", "delete", "pod/"+pod, "--grace-period=0", "--force")
		r.awaitReplaced(t, pod, uid)
		r.awaitNodes(t, 3)
	})
	noticed("TypeScript", o.people.CarolOfflineAt)
	if o.slowestAttempt > noticeWithin {
		t.Errorf("a request hung for %v before its first retry", o.slowestAttempt)
	}
}

// subscribe returns a connection to one pod that has received its first event.
func subscribe(t *testing.T, pod string) *catbird.Events {
	client, err := catbird.New(catbird.Config{BaseURLs: []string{pod}, Token: token, ServiceTokens: true})
	check(t, err)
	events, err := client.As("did:plc:subscriber").OpenEvents(t.Context())
	check(t, err)
	t.Cleanup(events.Close)
	_, err = events.Next()
	check(t, err)
	return events
}
