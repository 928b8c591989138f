package main

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
)

// writePlot draws the P95 of a send against the load, from 1 ms to 1 s on a logarithmic scale, as SVG.
func writePlot(path string, on, off *curve) error {
	const left, right, top, bottom, ticks = 70.0, 610.0, 50.0, 290.0, 5
	byRate := func(a, b point) int { return cmp.Compare(a.rate, b.rate) }
	step := 10 * math.Ceil(slices.MaxFunc(slices.Concat(on.points, off.points), byRate).rate/ticks/10)
	x := func(rate float64) float64 { return left + (right-left)*rate/step/ticks }
	y := func(ms float64) float64 { return bottom - (bottom-top)*math.Log10(min(max(ms, 1), 1000))/3 }

	var b strings.Builder
	label := func(x, y float64, anchor, color, text string) {
		fmt.Fprintf(&b, "<text x=\"%.0f\" y=\"%.0f\" text-anchor=%q fill=%q>%s</text>\n", x, y, anchor, color, text)
	}
	b.WriteString(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 640 345" font-family="sans-serif" font-size="13">` + "\n")
	b.WriteString(`<rect width="640" height="345" fill="#fff"/>` + "\n")
	label(left, 28, "start", "#222", "P95 of a send")
	label((left+right)/2, bottom+42, "middle", "#222", "everyday load, in messages a second")
	for _, ms := range []float64{1, 10, maxSendP95, 100, 1000} {
		fmt.Fprintf(&b, "<path d=\"M%.0f %.0fH%.0f\" stroke=\"#ddd\"/>\n", left, y(ms), right)
		label(left-8, y(ms)+4, "end", "#555", fmt.Sprint(ms, " ms"))
	}
	for rate := 0.0; rate <= step*ticks; rate += step {
		label(x(rate), bottom+20, "middle", "#555", fmt.Sprint(rate))
	}
	for i, c := range []*curve{off, on} {
		color := []string{"#b45309", "#1d4ed8"}[i]
		label(right-100*float64(i), 28, "end", color, c.name)
		fmt.Fprintf(&b, `<polyline fill="none" stroke=%q stroke-width="2" points="`, color)
		points := slices.SortedFunc(slices.Values(c.points), byRate)
		for j := range points {
			if p := &points[j]; p.Messages > 0 {
				fmt.Fprintf(&b, "%.0f,%.0f ", x(p.rate), y(p.SendP95))
			}
		}
		b.WriteString("\"/>\n")
	}
	return os.WriteFile(path, []byte(b.String()+"</svg>\n"), 0o644)
}
