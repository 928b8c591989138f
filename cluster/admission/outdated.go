package admission

import (
	"fmt"
	"regexp"

	"catbird/cluster/membership"
)

// outdatedVersion matches the releases that cannot share a cluster with this one.
var outdatedVersion = regexp.MustCompile(`^v?0\.[1-6]\.`)

// isOutdated reports whether a member serves with a release before 0.7. Releases before 0.4 announce no database, so
// they are recognized even if they were built with another version string.
func isOutdated(m membership.Member) bool {
	return m.State != membership.Joining && (m.Database.ID == 0 || outdatedVersion.MatchString(m.Version))
}

// UpgradeProblem explains that this node does not start because members run a release before 0.7, and how to fix that.
// It returns "" if there is no such problem.
func (g *Guard) UpgradeProblem() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.served || g.outdated == "" {
		return ""
	}
	return upgradeProblem(g.outdated)
}

// reportOutdated logs each change of the outdated members.
func (g *Guard) reportOutdated(members []string) {
	g.metrics.outdated.Set(float64(len(members)))
	was := g.outdated
	switch g.outdated = names(members); {
	case g.outdated == was || g.outdated == "":
	case g.served:
		g.log.Warn("nodes of an unsupported release have joined", "error", upgradeProblem(g.outdated))
	default:
		g.log.Error("this node does not join its cluster", "error", upgradeProblem(g.outdated))
	}
}

func upgradeProblem(nodes string) string {
	return fmt.Sprintf("the cluster has nodes of a release before 0.7 (%s): upgrade all nodes to 0.7 first, "+
		"or stop all of them before you start this release", nodes)
}
