package architecture

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"catbird/server/config"
)

const (
	unitFile     = "deploy/systemd/catbird-server.service"
	settingsFile = "deploy/systemd/catbird.env"
	checkFile    = "deploy/systemd/catbird-check.service"
	timerFile    = "deploy/systemd/catbird-check.timer"
)

// stopMargin is the additional time that systemd must wait for a node to stop, because the node
// also sends its last spans, and the machine may be busy.
const stopMargin = 10 * time.Second

// parseAssignments returns the variables of a file with lines NAME=value, and the names of
// variables that are commented out.
func parseAssignments(t *testing.T, name string) (set map[string]string, commentedOut []string) {
	t.Helper()
	set = map[string]string{}
	for line := range strings.Lines(readFile(t, name)) {
		line = strings.TrimRight(line, "\n")
		rest, commented := strings.CutPrefix(line, "#")
		key, value, ok := strings.Cut(rest, "=")
		switch {
		case !ok || strings.ContainsAny(key, " []"):
		case commented:
			commentedOut = append(commentedOut, key)
		default:
			set[key] = value
		}
	}
	return set, commentedOut
}

// systemd gives a node enough time for a graceful shutdown.
func TestUnitStopTimeout(t *testing.T) {
	cfg := installedConfig(t)
	unit, _ := parseAssignments(t, unitFile)
	limit, err := time.ParseDuration(unit["TimeoutStopSec"])
	if err != nil {
		t.Fatal(err)
	}
	if need := cfg.Drain.Delay + cfg.Drain.Timeout + stopMargin; limit < need {
		t.Errorf("TimeoutStopSec is %v, but a node may take %v", limit, need)
	}
	if cfg.Drain.Delay == 0 {
		t.Error("DRAIN_DELAY is 0, so load balancers cannot detect the shutdown")
	}
	// The exit status is 2 both after a crash of the Go runtime and with an invalid setting.
	if unit["Restart"] != "on-failure" || unit["RestartPreventExitStatus"] != "" {
		t.Errorf("got Restart=%s, RestartPreventExitStatus=%s; want on-failure and none", unit["Restart"], unit["RestartPreventExitStatus"])
	}
}

// installedConfig returns the configuration of a node that uses the provided settings file.
func installedConfig(t *testing.T) config.Config {
	t.Helper()
	set, commentedOut := parseAssignments(t, settingsFile)
	known := settingNames()
	known["GOMEMLIMIT"] = true // of the Go runtime
	for _, name := range commentedOut {
		if !known[name] {
			t.Errorf("%s contains %s, which is not a setting", settingsFile, name)
		}
	}
	for name := range known {
		if _, ok := os.LookupEnv(name); ok {
			t.Setenv(name, "") // ignore the environment of the test
		}
	}
	for name, value := range set {
		if !known[name] {
			t.Errorf("%s sets %s, which is not a setting", settingsFile, name)
		}
		t.Setenv(name, value)
	}
	if err := config.CleanEnvironment(); err != nil {
		t.Fatal(err)
	}
	var c config.Config
	k, err := kong.New(&c)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := k.Parse(nil); err != nil {
		t.Fatalf("%s: %v", settingsFile, err)
	}
	if err := c.Complete(); err != nil {
		t.Fatal(err)
	}
	if err := c.Check(); err != nil {
		t.Errorf("%s: %v", settingsFile, err)
	}
	return c
}

// unitSection returns the lines of a section of a unit, in their order.
func unitSection(t *testing.T, file, name string) (out []string) {
	t.Helper()
	inside := false
	for line := range strings.Lines(readFile(t, file)) {
		switch line = strings.TrimSpace(line); {
		case strings.HasPrefix(line, "["):
			inside = line == "["+name+"]"
		case inside && line != "" && line[0] != '#':
			out = append(out, line)
		}
	}
	return out
}

// The data check has the restrictions of a node, except that it can read the node's own secret. CLUSTER_SECRET is the
// only secret in its environment.
func TestCheckUnitRestrictions(t *testing.T) {
	node, check := unitSection(t, unitFile, "Service"), unitSection(t, checkFile, "Service")
	from := slices.Index(node, "AmbientCapabilities=")
	if from < 0 || !slices.Contains(check, "CapabilityBoundingSet=CAP_DAC_READ_SEARCH") {
		t.Fatal("a unit does not have the expected lines")
	}
	for _, line := range node[from:] {
		want := strings.ReplaceAll(line, " AF_NETLINK", "") // only a node needs it, to read its addresses
		onlyNode := slices.Contains([]string{"CapabilityBoundingSet=", "PrivateUsers=yes", "RemoveIPC=yes"}, line)
		if !onlyNode && !slices.Contains(check, want) {
			t.Errorf("%s does not contain %s", checkFile, want)
		}
	}
	unit := strings.Join(check, "\n")
	if !strings.Contains(unit, "EnvironmentFile=/etc/catbird/catbird.env\n") {
		t.Errorf("%s does not read the settings", checkFile)
	}
	_, commentedOut := parseAssignments(t, settingsFile)
	for _, name := range commentedOut {
		secret := strings.HasSuffix(name, "_URL") || strings.HasSuffix(name, "_KEY") || strings.HasSuffix(name, "_SECRET")
		if unset := slices.Contains(strings.Fields(lastValue(check, "UnsetEnvironment")), name); secret && unset == (name == "CLUSTER_SECRET") {
			t.Errorf("%s unsets %s: got %v, want %v", checkFile, name, unset, !unset)
		}
	}
	for _, m := range regexp.MustCompile(`\$\{(\w+)\}`).FindAllStringSubmatch(lastValue(check, "ExecStart"), -1) {
		if !settingNames()[m[1]] || !strings.Contains(unit, "Environment="+m[1]+"=") {
			t.Errorf("%s is not a setting, or has no default in %s", m[1], checkFile)
		}
	}
}

// lastValue returns the last value of a variable in lines NAME=value.
func lastValue(lines []string, name string) (value string) {
	for _, line := range lines {
		if v, ok := strings.CutPrefix(line, name+"="); ok {
			value = v
		}
	}
	return value
}

// Successive checks overlap, so that no row is missed, and the alert CatbirdDataUnchecked does not
// fire while the timer works.
func TestTimerInterval(t *testing.T) {
	timer, check := unitSection(t, timerFile, "Timer"), unitSection(t, checkFile, "Service")
	if !regexp.MustCompile(`^\*-\*-\* \d\d:\d\d:00$`).MatchString(lastValue(timer, "OnCalendar")) {
		t.Errorf("the timer does not run every day: %s", lastValue(timer, "OnCalendar"))
	}
	if lastValue(timer, "Persistent") != "true" || !slices.Contains(unitSection(t, timerFile, "Install"), "WantedBy=timers.target") {
		t.Error("missed runs are not repeated, or the timer cannot be enabled")
	}
	if lastValue(timer, "Unit") != "" || strings.TrimSuffix(timerFile, ".timer") != strings.TrimSuffix(checkFile, ".service") {
		t.Error("the timer starts another unit")
	}
	delay, err := time.ParseDuration(lastValue(timer, "RandomizedDelaySec"))
	if err != nil || delay <= 0 {
		t.Fatalf("RandomizedDelaySec: %v, %v", delay, err)
	}
	m := regexp.MustCompile(`--since (\w+)`).FindStringSubmatch(lastValue(check, "ExecStart"))
	if m == nil {
		t.Fatal("the check reads all rows")
	}
	since, err := time.ParseDuration(m[1])
	if err != nil {
		t.Fatal(err)
	}
	if longest := 24*time.Hour + delay; since < longest+12*time.Hour {
		t.Errorf("a check covers %v, but the previous one may have been %v ago", since, longest)
	}
	for _, r := range loadRules(t) {
		if r.Alert == "CatbirdDataUnchecked" && !strings.Contains(r.Expr, "> 2 * 86400") {
			t.Errorf("%s does not fire after two days: %s", r.Alert, r.Expr)
		}
	}
}
