package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"catbird/router/admin"
	"catbird/server/config"
)

func writeRollout(w io.Writer, r admin.Rollout) error {
	_, err := fmt.Fprintln(w, strings.Join(rolloutPage(r, unlimited, false).lines, "\n"))
	return err
}

func rolloutHeadline(r admin.Rollout) span {
	step := fmt.Sprintf("step %d of %d", r.Step, len(r.Steps))
	share := "Each node's settings decide its share."
	if r.Percent != nil {
		if share = fmt.Sprintf("The stored share is %d%%.", *r.Percent); *r.Percent == 0 {
			share += " To end this rollback, start a rollout."
		}
	}
	switch r.State {
	case admin.RolloutNone:
		return plain("No rollout has started. " + share)
	case admin.RolloutDone:
		if r.Percent != nil && *r.Percent == 0 {
			return yellow("Actors were turned off after the rollout was done. " + share)
		}
		return green("The rollout is done. " + share)
	case admin.RolloutAborted:
		return yellow(fmt.Sprintf("The rollout has ended in %s. %s", step, share))
	case admin.RolloutRolledBack:
		return red(fmt.Sprintf("The rollout has turned actors off in %s. %s", step, share))
	default:
		return bold(fmt.Sprintf("The rollout is %s at %d%%, in %s, with %s left.", r.State, r.Steps[r.Step-1].Percent, step, seconds(r.SecondsLeft)))
	}
}

func seconds(n float64) time.Duration { return time.Duration(n) * time.Second }

func rolloutPage(r admin.Rollout, width int, colors bool) *page {
	p := &page{width: width, colors: colors}
	p.line(rolloutHeadline(r))
	for _, line := range wrapWords(r.Reason, width) {
		p.line(yellow(line))
	}
	if r.State == admin.RolloutNone {
		return p
	}
	steps := []span{plain("Steps:")}
	for i, s := range r.Steps {
		text := fmt.Sprintf("%d%% for %s", s.Percent, config.InWords(seconds(s.Seconds)))
		if steps = append(steps, plain("  "), faint(text)); i+1 == r.Step {
			steps[len(steps)-1] = bold("[" + text + "]")
		}
	}
	p.line(steps...)
	p.line()
	direct := "DIRECT"
	if r.Steps[r.Step-1].Percent == 100 {
		direct = fmt.Sprintf("DIRECT (STEP %d)", r.Step-1)
	}
	rows := [][]span{{bold("CRITERION"), bold("ACTORS"), bold(direct), bold("GOAL"), bold("RESULT")}}
	for _, c := range r.Criteria {
		verdict := map[string]span{admin.CriterionMet: green("met"), admin.CriterionMissed: red("MISSED")}[c.Verdict]
		rows = append(rows, []span{
			plain(strings.ReplaceAll(c.Name, "_", " ")), plain(cmp.Or(c.Actors, "-")), plain(cmp.Or(c.Direct, "-")), plain(c.Goal), cmp.Or(verdict, faint("too early")),
		})
	}
	for _, row := range grid(rows) {
		p.line(row...)
	}
	addP95Chart(p, r.History)
	for _, d := range r.DuplicateEpochs {
		if !d.New {
			p.line(plain(fmt.Sprintf("Not caused by actors: the duplicate epoch %d of %s is older, or from the legacy server.", d.Epoch, d.Convo)))
		}
	}
	return p
}

// addP95Chart draws both paths on one scale, with a column for each point.
func addP95Chart(p *page, history []admin.RolloutPoint) {
	top := 0.0
	for _, point := range history {
		top = max(top, point.ActorsP95, point.DirectP95)
	}
	if top == 0 {
		return
	}
	bars := []rune("▁▂▃▄▅▆▇█")
	bar := func(ms float64) rune {
		if ms <= 0 {
			return ' '
		}
		return bars[int(ms/top*float64(len(bars)-1)+.5)]
	}
	var actors, direct []rune
	for _, point := range history {
		actors, direct = append(actors, bar(point.ActorsP95)), append(direct, bar(point.DirectP95))
	}
	p.line()
	p.line(plain(fmt.Sprintf("P95 since %s, from 0 to %.1f ms:", formatTime(history[0].At), top)))
	p.line(plain("actors  " + string(actors)))
	p.line(plain("direct  " + string(direct)))
}
