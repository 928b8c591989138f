package setup

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"strings"

	"github.com/bluesky-social/indigo/atproto/syntax"
	"github.com/dustin/go-humanize"

	"catbird/conversation"
	"catbird/internal/disk"
	"catbird/server/backups"
	"catbird/server/config"
)

// The example from which the cost of the retention is calculated.
const (
	photosPerDay = 20
	photoBytes   = 1_000_000
)

var errUnanswered = errors.New("a question was not answered")

type interview struct {
	in      *bufio.Scanner
	out     io.Writer
	vars    map[string]string
	answers strings.Builder
	err     error
}

// Ask asks the person who hosts a new installation for the settings that vars leaves open. The settings in vars must be
// valid. Ask returns a line NAME=value for each new setting. For a private service, it also returns a line HOST=account
// with the account to allow.
func Ask(in io.Reader, out io.Writer, vars map[string]string) (string, error) {
	return askWithSpace(in, out, vars, disk.Measure(dataDir(vars)))
}

// AskBackups is like [Ask] for an existing installation. It asks only where the backups go, if that is still open.
func AskBackups(in io.Reader, out io.Writer, vars map[string]string) (string, error) {
	q := &interview{in: bufio.NewScanner(in), out: out, vars: maps.Clone(vars)}
	q.askBackups()
	return q.answers.String(), q.err
}

func dataDir(vars map[string]string) string { return cmp.Or(vars["DATA_DIR"], config.InstalledDataDir) }

func askWithSpace(in io.Reader, out io.Writer, vars map[string]string, space disk.Space) (string, error) {
	q := &interview{in: bufio.NewScanner(in), out: out, vars: maps.Clone(vars)}
	fmt.Fprintln(out, "Enter accepts the answer in brackets. You can change each later with catbirdctl set.")
	q.askAccess()
	if vars["ALERT_URL"] == "" {
		fmt.Fprint(q.out, "\nReports and failures can go to an ntfy topic, or a webhook of Slack, Mattermost or Discord.")
		q.ask("URL for alerts", "none", func(url string) error {
			if isNone(url) {
				return nil
			}
			return q.set("ALERT_URL", url)
		})
	}
	q.askBackups()
	if vars["MESSAGE_RETENTION"] == "" {
		q.askRetention(space)
	}
	return q.answers.String(), q.err
}

func isNone(answer string) bool {
	return strings.EqualFold(answer, "none") || strings.EqualFold(answer, "no")
}

// ask repeats a question until accept returns nil, or the input ends.
func (q *interview) ask(question, proposal string, accept func(string) error) {
	if proposal != "" {
		question += " [" + proposal + "]"
	}
	for q.err == nil {
		if fmt.Fprintf(q.out, "\n%s: ", question); !q.in.Scan() {
			q.err, q.out = errUnanswered, io.Discard
		} else if err := accept(cmp.Or(strings.Trim(q.in.Text(), " \t\"'"), proposal)); err != nil {
			fmt.Fprintf(q.out, "%v.", err)
		} else {
			return
		}
	}
}

// set adds a setting if it is valid.
func (q *interview) set(name, value string) error {
	cfg, err := config.FromVars(map[string]string{name: value})
	if err := cmp.Or(err, cfg.Alerts.Check()); err != nil {
		return err
	}
	q.vars[name] = value
	fmt.Fprintf(&q.answers, "%s=%s\n", name, value)
	return nil
}

func (q *interview) askAccess() {
	cfg, _ := config.FromVars(q.vars) // the variables have been validated
	private := cfg.Moderation.IsPrivate()
	host := q.askHandle("none")
	if q.vars["PRIVATE_SERVICE"] == "" && !private {
		q.ask("Make the service private, for you and the people whom you invite?", "no", func(answer string) error {
			switch strings.ToLower(answer) {
			case "y", "yes", "private":
				private = true
				return q.set("PRIVATE_SERVICE", "true")
			case "n", "no", "public":
				return nil
			}
			return errors.New("answer yes or no")
		})
	}
	if private && host == "" && q.vars["OPERATOR_CONTACT"] == "" {
		fmt.Fprint(q.out, "A private service needs your handle, to let you in and to tell others whom to ask.")
		host = q.askHandle("")
	}
	if private && host != "" {
		fmt.Fprintf(&q.answers, "HOST=%s\n", host)
	}
}

// askHandle asks for the host's own handle. proposal is the default answer. Without a default, an answer is required.
func (q *interview) askHandle(proposal string) (host string) {
	q.ask("Your handle, such as alice.bsky.social", proposal, func(answer string) error {
		if proposal != "" && isNone(answer) {
			return nil
		}
		account, isDID := conversation.ParseAccount(answer)
		if _, err := syntax.ParseHandle(account); err == nil {
			account = "@" + account
		} else if !isDID {
			return errors.New("write the whole handle, as your profile shows it")
		}
		if host = account; q.vars["OPERATOR_CONTACT"] != "" {
			return nil
		}
		return q.set("OPERATOR_CONTACT", host)
	})
	return host
}

// askBackups proposes no answer that would end the problem, so that the host must make the choice.
func (q *interview) askBackups() {
	cfg, _ := config.FromVars(q.vars) // the variables have been validated
	if !cfg.Embedded() || !cfg.Backups.AtRisk(dataDir(q.vars)) {
		return
	}
	fmt.Fprintf(q.out, "\nNightly backups go to %s, on the same disk as the data. A failure of that disk loses both.\n"+
		"Name a directory on another disk, or answer \"here\" if you copy them elsewhere yourself.\n"+
		"For a bucket, answer \"later\", and follow docs/backup.md. Until then, catbirdctl status reports a problem.", cfg.Backups.Dir)
	q.ask("Where the backups go", "later", func(answer string) error {
		switch word := strings.ToLower(answer); {
		case word == "later" || word == "bucket":
			return nil
		case word == "here":
			return q.set("BACKUP_SAME_DISK", "true")
		case !filepath.IsAbs(answer):
			return errors.New(`write a path that starts with /, or "here" or "later"`)
		case disk.Same(answer, dataDir(q.vars)):
			return errors.New("that is the same disk: mount the other disk first")
		}
		return q.set("BACKUP_DIR", answer)
	})
}

func (q *interview) askRetention(space disk.Space) {
	cfg, _ := config.FromVars(q.vars) // the variables have been validated
	copies := uint64(1)
	switch b := cfg.Backups; {
	case !bool(b.Files) || !disk.Same(b.Dir, dataDir(q.vars)):
	case bool(b.ShareFiles):
		copies += uint64(min(b.Days, 1))
	default:
		copies += uint64(b.Days)
	}
	daily, free := photosPerDay*photoBytes*copies, uint64(space.Free)
	fmt.Fprintf(q.out, "\nA new or restored phone gets only the photos that the server still has.\n"+
		"With their backups, %d photos of %s a day take %s for 30 days, and %s for a year.\nThis disk has %s free.",
		photosPerDay, humanize.Bytes(photoBytes), humanize.Bytes(30*daily), humanize.Bytes(365*daily), humanize.Bytes(free))
	switch reserve := uint64(backups.Reserve(space.Size)); {
	case 30*daily+reserve > free:
		fmt.Fprintf(q.out, " Not even 30 days would fit, because %s must stay free.", humanize.Bytes(reserve))
	case 365*daily+reserve > free:
		fmt.Fprintf(q.out, " A year would not fit: it has room for about %d days.", (free-reserve)/daily)
	}
	fmt.Fprint(q.out, "\nBy default, they stay for a year, but those over 30 days old go early if space runs out.\n"+
		"With a time of your own, nothing goes early, and a full disk refuses new ones.")
	q.ask("How long to keep messages and files, such as 6 months or forever", "default", func(answer string) error {
		switch answer = strings.Join(strings.Fields(answer), " "); strings.ToLower(answer) {
		case "default":
			return nil
		case "forever":
			answer = "0"
		case "a year", "one year":
			answer = "1 year"
		}
		return q.set("MESSAGE_RETENTION", answer)
	})
}
