package status

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"
	"unicode"

	"catbird/conversation"
	"catbird/events/push"
	"catbird/router/admin"
	"catbird/server/backups"
	"catbird/server/config"
)

const (
	// minPushFailures is how many requests in a row must fail before a push service counts as failing.
	minPushFailures = 3
	maxReportPages  = 100
	// recentEviction is how long an eviction counts as a problem. That time includes at least one daily check.
	recentEviction = 48 * time.Hour
)

// checkHealth passes on the problems of the node's /health, which contain their own advice.
func checkHealth(c admin.Checks) (found []Finding) {
	if c.Database == "unhealthy" {
		found = append(found, problem("health", "The database does not respond.").advise("Check that it is running. The log has the error: {log}"))
	}
	for line := range strings.Lines(c.Problems) {
		f := problem("health", "The server reports: %s.", strings.TrimRight(line, ".\n"))
		subject, _, _ := strings.Cut(line, ":") // the topic omits errors and numbers, which change while the problem lasts
		f.topic = strings.Join(strings.FieldsFunc(subject, func(r rune) bool { return !unicode.IsLetter(r) }), " ")
		found = append(found, f)
	}
	switch {
	case found != nil:
		return found
	case c.Files == "not configured":
		return []Finding{note("health", "The database works, but there is no store for files, so nobody can send one or back up messages.").
			advise("To change that, see docs/attachments.md.")}
	}
	return []Finding{ok("health", "The database and the store for files work.")}
}

func checkDisk(d *admin.Disk) []Finding {
	if d == nil {
		return nil
	}
	free, size := backups.FormatSize(d.Free), backups.FormatSize(d.Size)
	if d.Free < backups.LowSpace(d.Size) {
		return []Finding{problem("disk", "Only %s of %s are free. When the disk fills, uploads fail, and then messages.", free, size).
			advise("Delete what you do not need, or enlarge the disk. See docs/troubleshooting.md.")}
	}
	return []Finding{ok("disk", "%s of %s are free.", free, size)}
}

func checkEvictions(last time.Time) []Finding {
	if last.IsZero() {
		return nil
	}
	f := note("retention", "Messages or files over 30 days old were deleted early for lack of space, most recently %s ago.", span(time.Since(last)))
	if time.Since(last) < recentEviction {
		f.State, f.routine = Problem, true
	}
	return []Finding{f.advise("Enlarge the disk, raise UPLOAD_TOTAL_BYTES if it is set, or set a MESSAGE_RETENTION that fits. See docs/troubleshooting.md.")}
}

// checkPush reports push services at which notifications keep failing. If only one account's notifications fail while
// others arrive, it returns a note instead of a problem, because the operator cannot fix that.
func checkPush(services []push.ServiceHealth) Finding {
	working := slices.ContainsFunc(services, func(s push.ServiceHealth) bool { return s.Failures == 0 })
	failing := func(s push.ServiceHealth) Finding {
		return problem("push", "The last %d notifications through %s have failed: %s.", s.Failures, s.Service, s.Error)
	}
	result := ok("push", "No notification has been failing.")
	for _, s := range services {
		switch {
		case s.Failures < minPushFailures:
		case strings.Contains(s.Error, "BadJwtToken"): // Apple refuses the server's token, whoever the push is for
			return failing(s).advise("Check this machine's clock, and set WEB_PUSH_CONTACT to a public address. See docs/notifications.md.")
		case s.Widespread || !working:
			return failing(s).advise("Check that this machine can connect to it, and that its clock is right. See docs/notifications.md.")
		default:
			result = note("push", "Notifications for one account fail at %s: %s.", s.Service, s.Error).
				advise("Its user can turn notifications off and on again.")
		}
	}
	return result
}

func checkReports(ctx context.Context, node *admin.Client) Finding {
	f, open, cursor := problem("reports", ""), 0, ""
	for range maxReportPages {
		page, err := node.Reports(ctx, false, cursor)
		if err != nil {
			return problem("reports", "The reports cannot be read: %v.", err).advise("The log may say why: {log}")
		}
		for _, report := range page.Reports { // oldest first
			open, f.latest = open+1, report.CreatedAt
		}
		if cursor = page.Cursor; cursor == "" {
			break
		}
	}
	if open == 0 {
		return ok("reports", "No report is open.")
	}
	f.routine = true
	f.Text = "Members have reported messages: " + Count(open, "open report") + "."
	return f.advise("Read and close them with: {ctl} reports")
}

func checkRetention(seconds int64, evictable bool) []Finding {
	switch {
	case evictable:
		return []Finding{ok("retention", "New messages and files are deleted after 1 year, or after 30 days if space runs out.")}
	case seconds == 0:
		return []Finding{ok("retention", "New messages and files are kept forever.")}
	default:
		return []Finding{ok("retention", "New messages and files are deleted after %s.", config.InWords(time.Duration(seconds)*time.Second))}
	}
}

// checkGrowth projects the size of the messages over their retention, or over a year if they are kept forever.
func checkGrowth(ctx context.Context, node *admin.Client, retentionSeconds int64) Finding {
	g, err := node.Growth(ctx)
	if err != nil {
		return note("growth", "The size of the database cannot be read: %v.", err)
	}
	period := cmp.Or(time.Duration(retentionSeconds)*time.Second, conversation.LongRetention)
	return ok("growth", "The database has %s. Messages add about %s a day, which is %s in %s.", backups.FormatSize(g.Bytes),
		backups.FormatSize(g.DailyBytes), backups.FormatSize(int64(float64(g.DailyBytes)*period.Hours()/24)), config.InWords(period))
}

func checkAccess(private bool, allowed int, m *Machine) Finding {
	const makePrivate = "set PRIVATE_SERVICE=true and OPERATOR_CONTACT"
	switch {
	case private && allowed == 0:
		return note("access", "The service is private, and nobody is allowed yet.").advise("Let yourself in with: {ctl} allow --may-invite HANDLE")
	case private:
		return ok("access", "The service is private, for %s.", Count(allowed, "account"))
	case m != nil && m.Settings.Moderation.IsPrivate():
		return problem("access", "The settings make the service private, but it is still public.").advise("Apply them with: {restart}")
	case allowed > 0:
		return note("access", "The service is public, although it has a list of %s.", Count(allowed, "allowed account")).advise("To apply the list, %s.", makePrivate)
	default:
		return note("access", "The service is public: every account can use it.").advise("To choose who can, %s.", makePrivate)
	}
}
