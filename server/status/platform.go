package status

import (
	"os"
	"strings"

	"catbird/server/upkeep"
)

// Platform is what starts the node and its jobs.
type Platform int

// The platforms.
const (
	Systemd Platform = iota
	Docker
	Kubernetes
)

// ThisPlatform returns the platform of this process.
func ThisPlatform() Platform {
	switch {
	case !upkeep.InContainer():
		return Systemd
	case os.Getenv("KUBERNETES_SERVICE_HOST") != "":
		return Kubernetes
	default:
		return Docker
	}
}

// phrases has the words for each placeholder in a finding's advice, by platform.
var phrases = map[string][3]string{
	"{log}":        {"journalctl -u catbird-server -n 20", "docker logs --tail 50 catbird", "kubectl logs POD"},
	"{errors}":     {"journalctl -u catbird-server -p err -n 5", "docker logs catbird 2>&1 | grep ERROR", "kubectl logs POD | grep ERROR"},
	"{long log}":   {"journalctl -u catbird-server --since -1h", "docker logs --since 1h catbird", "kubectl logs --previous POD"},
	"{backup log}": {"journalctl -u catbird-backup -n 20", "docker logs catbird 2>&1 | grep 'job failed'", "kubectl logs POD | grep 'job failed'"},
	"{check log}":  {"journalctl -u catbird-check -n 20", "docker logs catbird 2>&1 | grep 'job failed'", "kubectl logs POD | grep 'job failed'"},
	"{restart}":    {"systemctl restart catbird-server", "docker restart catbird", "kubectl delete pod POD"},
	"{backup}":     {"systemctl start catbird-backup", "docker exec catbird catbird-server job backup", "kubectl exec POD -- catbird-server job backup"},
	"{check}":      {"systemctl start catbird-check", "docker exec catbird catbird-server job check", "kubectl exec POD -- catbird-server job check"},
	"{schedule}":   {"Turn the timer on with: systemctl enable --now catbird-backup.timer", "For nightly ones, run the image with its default command.", "For nightly ones, run the pod with the command supervise, as the chart does."},
	"{permit}":     {"Run this command as root.", "Give that directory to user 65532.", "Set podSecurityContext.fsGroup in the chart's values."},
	"{settings}":   {"with catbirdctl set, or in /etc/catbird/catbird.env", "in the container's environment", "in the chart's values"},
	"{ctl}":        {"catbirdctl", "docker exec catbird catbirdctl", "kubectl exec POD -- catbirdctl"},
}

// fill replaces the placeholders in the advice of a report.
func (p Platform) fill(r Report) Report {
	for i := range r.Findings {
		for placeholder, words := range phrases {
			r.Findings[i].Advice = strings.ReplaceAll(r.Findings[i].Advice, placeholder, words[p])
		}
	}
	return r
}
