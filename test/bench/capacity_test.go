package main

import (
	"encoding/xml"
	"os"
	"path/filepath"
	"testing"
)

// simulated returns the curve of a server whose sends reach their limit at capacity, and that completes at most peak.
func simulated(name string, capacity, peak float64) *curve {
	return search(newCurve(name, "", layout{}, seekCapacity), capacity, peak)
}

func search(c *curve, capacity, peak float64) *curve {
	for rate := c.nextRate(25); rate > 0 && len(c.points) < maxSteps; rate = c.nextRate(25) {
		done := min(rate, peak)
		c.points = append(c.points, point{rate, chatSample{
			Seconds: 1, Operations: rate, Messages: done, Openings: done / messagesPerOpening(), Failed: int(rate - done), SendP95: maxSendP95 * rate / capacity,
		}})
	}
	return c
}

func TestTheSearchFindsCapacityAndPeak(t *testing.T) {
	for _, capacity := range []float64{30, 137, 312, 590} {
		c, peak := simulated("", capacity, 600), search(newCurve("", "", layout{}, seekPeak), capacity, 600)
		if c.capacity() >= capacity || c.capacity() < .95*capacity || peak.peak() != 600 {
			t.Errorf("got the capacity %v and the peak %v, want %v and 600", c.capacity(), peak.peak(), capacity)
		}
	}
	if c := simulated("", 10, 60); c.capacity() != 0 || len(c.points) == maxSteps {
		t.Errorf("below the first rate: got the capacity %v after %d steps", c.capacity(), len(c.points))
	}
}

func TestOneShortfallDoesNotEndTheSearch(t *testing.T) {
	c := newCurve("", "", layout{}, seekPeak)
	c.points = []point{{35, chatSample{Seconds: 1, Messages: 37, Openings: 9, OpeningP95: 1200}}}
	if got := c.nextRate(25); got <= 35 {
		t.Errorf("got the rate %v after 35", got)
	}
}

func TestThePlotHasALineForEachSide(t *testing.T) {
	path := filepath.Join(t.TempDir(), "latency.svg")
	if err := writePlot(path, simulated("actors on", 300, 400), simulated("actors off", 140, 260)); err != nil {
		t.Fatal(err)
	}
	text, _ := os.ReadFile(path) // Unmarshal fails without it
	var svg struct {
		Lines []struct {
			Points string `xml:"points,attr"`
		} `xml:"polyline"`
	}
	if err := xml.Unmarshal(text, &svg); err != nil || len(svg.Lines) != 2 || svg.Lines[0] == svg.Lines[1] {
		t.Errorf("got the lines %v and %v", svg.Lines, err)
	}
}
