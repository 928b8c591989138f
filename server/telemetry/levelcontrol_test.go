package telemetry

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestOverrideReachesExistingLoggersAndEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		log := NewLogger(&out, Levels{}, FormatText)
		actor, control := log.With(ComponentKey, "actor").With("convo", "ab"), LevelControlOf(log)
		expect := func(levels string, traces bool) {
			t.Helper()
			synctest.Wait()
			out.Reset()
			actor.Log(t.Context(), LevelTrace, "detail")
			log.Debug("other")
			current, configured, until := control.Levels()
			if current.String() != levels || configured.String() != "info" || until.IsZero() == traces {
				t.Errorf("levels %s of %s until %v, want %s", current, configured, until, levels)
			}
			if strings.Contains(out.String(), "level=TRACE msg=detail") != traces || strings.Contains(out.String(), "other") {
				t.Errorf("at %s, the log has %q", levels, out.String())
			}
		}
		verbose, err := ParseLevels("router=error, actor=trace")
		if err != nil {
			t.Fatal(err)
		}
		expect("info", false)
		control.Override(verbose, time.Minute)
		control.Override(verbose, time.Hour)
		<-time.After(59 * time.Minute)
		expect("info,actor=trace,router=error", true)
		<-time.After(time.Minute)
		expect("info", false)
		control.Override(verbose, time.Hour)
		control.Reset()
		expect("info", false)
	})
	if LevelControlOf(slog.New(slog.DiscardHandler)) != nil {
		t.Error("a foreign logger has a control")
	}
}
