package main

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"time"
	"unicode/utf8"

	"catbird/server/status"
)

// unlimited is the size of an output that is not a screen.
const unlimited = math.MaxInt32

// frame returns the view as lines for a screen of the given size.
func (v topView) frame(width, height int, colors bool) []string {
	p := page{width: width, colors: colors, lines: v.lines(width, height-2, colors)}
	p.line()
	p.line(faint(v.At.Format(time.TimeOnly) + "    q: quit"))
	return p.lines[:min(len(p.lines), height)]
}

// lines returns the totals, the problems, and as many rows as fit. The two tables share the space.
func (v topView) lines(width, height int, colors bool) []string {
	p := page{width: width, colors: colors}
	if len(v.Nodes) > 0 {
		p.line(bold(status.Count(len(v.Nodes), "node")), plain(fmt.Sprintf(": %s requests, %s writes and %s errors a second; %d queued",
			formatRate(v.Total.Requests), formatRate(v.Total.Writes), formatRate(v.Total.Errors), v.Total.Queue)))
		p.line(plain(fmt.Sprintf("Latency: %s on average, at most %s", formatLatency(v.Total.MeanSeconds), formatLatency(v.Total.MaxSeconds))))
	}
	for _, problem := range v.Problems {
		p.line(yellow("Not counted: " + problem))
	}
	if len(v.Nodes) == 0 {
		return p.lines
	}
	room := max(0, height-len(p.lines)-4) // each table has an empty line and a header
	accounts := min(len(v.Accounts), max(room/2, room-len(v.Conversations)))
	v.addTable(&p, v.Conversations[:min(len(v.Conversations), room-accounts)], true)
	v.addTable(&p, v.Accounts[:accounts], false)
	return p.lines
}

func (v topView) addTable(p *page, rows []topRow, ofConvos bool) {
	cells := [][]span{{bold("REQ/S"), bold("SHARE"), bold("WRITE/S"), bold("ERR/S"), bold("QUEUE"), bold("AVG"), bold("MAX"), bold("ACCOUNT")}}
	if ofConvos {
		cells[0] = append(cells[0][:7], bold("OWNER"), bold("CONVERSATION"))
	}
	for _, r := range rows {
		share, failed := 0.0, plain("0")
		if v.Total.Requests > 0 {
			share = 100 * r.Requests / v.Total.Requests
		}
		if r.Errors > 0 {
			failed = red(formatRate(r.Errors))
		}
		row := []span{plain(formatRate(r.Requests)), plain(fmt.Sprintf("%.0f%%", share)), plain(formatRate(r.Writes)), failed, plain(strconv.Itoa(r.Queue))}
		row = append(row, plain(formatLatency(r.MeanSeconds)), plain(formatLatency(r.MaxSeconds)))
		if ofConvos {
			row = append(row, plain(cmp.Or(r.Owner, "(direct)")))
		}
		cells = append(cells, append(row, plain(r.ID)))
	}
	p.line()
	for _, row := range grid(cells) {
		p.line(markCut(row, p.width)...)
	}
}

// markCut ends the last cell with an ellipsis if it does not fit, so that nobody copies half an id.
func markCut(row []span, width int) []span {
	last := &row[len(row)-1]
	for _, cell := range row[:len(row)-1] {
		width -= utf8.RuneCountInString(cell.text)
	}
	if text := []rune(last.text); width > 0 && len(text) > width {
		last.text = string(text[:width-1]) + "…"
	}
	return row
}

func formatRate(perSecond float64) string {
	if perSecond > 0 && perSecond < 9.95 {
		return strconv.FormatFloat(perSecond, 'f', 1, 64)
	}
	return strconv.FormatFloat(perSecond, 'f', 0, 64)
}

func formatLatency(seconds float64) string {
	switch {
	case seconds == 0:
		return "-"
	case seconds < 1:
		return formatRate(1000*seconds) + "ms"
	}
	return formatRate(seconds) + "s"
}
