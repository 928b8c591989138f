package upkeep

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"catbird/server/config"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestOneDay(t *testing.T) {
	const usual = "02:00 backup, 03:00 check, 08:00 status"
	for name, c := range map[string]struct {
		idle    time.Duration // since the jobs ran
		failing string
		unready error
		want    string
	}{
		"a restart":       {idle: time.Minute, want: usual},
		"a missed night":  {idle: 2 * day, want: "00:00 backup, 00:00 check, " + usual},
		"a failed backup": {idle: time.Minute, failing: "backup", want: "02:00 backup, 02:00 status, 03:00 check, 08:00 status"},
		"a problem":       {idle: time.Minute, failing: "status", want: usual},
		"a hanging start": {idle: time.Minute, unready: errors.New("not ready")},
	} {
		synctest.Test(t, func(t *testing.T) { // its clock starts at midnight
			ctx, cancel := context.WithTimeout(t.Context(), day-time.Second)
			defer cancel()
			var daily []string
			watches := 0
			Schedule{
				Last:  func(Job) Result { return Result{Started: time.Now().Add(-c.idle)} },
				Ready: func(context.Context) error { return c.unready },
				Start: func(_ context.Context, j Job) error {
					if j.Name == Watch.Name {
						watches++
					} else if daily = append(daily, time.Now().UTC().Format("15:04 ")+j.Name); j.Name == c.failing {
						return errors.New("failed")
					}
					return nil
				},
			}.Run(ctx)
			if got := strings.Join(daily, ", "); got != c.want || watches != 24*12 {
				t.Errorf("%s: got %q and %d watches, want %q", name, got, watches, c.want)
			}
		})
	}
}

func TestJobsAreThoseOfSystemd(t *testing.T) {
	for _, j := range []Job{Backup, Check, Status, Watch} {
		unit, noUnit := config.ReadEnvFile("../../deploy/systemd/catbird-" + j.Name + ".service")
		timer, noTimer := config.ReadEnvFile("../../deploy/systemd/catbird-" + j.Name + ".timer")
		if err := errors.Join(noUnit, noTimer); err != nil {
			t.Fatal(err)
		}
		// The unit of the check names the node, and unsets DATABASE_URL.
		command, _, _ := strings.Cut(strings.TrimPrefix(unit["ExecStart"], "/usr/local/bin/"), " --node")
		when := fmt.Sprintf("*-*-* %02d:00:00", j.Hour)
		if j.Name == Watch.Name {
			when = fmt.Sprint("*:0/", watchInterval.Minutes())
		}
		if command != strings.TrimSuffix(strings.Join(j.Command, " "), " --database=") || timer["OnCalendar"] != when {
			t.Errorf("systemd runs %q at %s, and a container %+v", command, timer["OnCalendar"], j)
		}
	}
}
