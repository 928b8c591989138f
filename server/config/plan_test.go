package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestParsePlan(t *testing.T) {
	const standard = "[{10 86400} {50 172800} {100 604800}]"
	for text, want := range map[string]string{
		"default": standard, " Default\n": standard, DefaultPlan: standard, "10%:24h, 50%:48h, 100%:7d,": standard,
		"10 % for 1 day;\u00a050% for 2 days; 100=1 week\r\n": standard,
		"5:90s":         "[{5 90}]",
		"true":          "Write default, or steps",
		"10,50,100":     `"10" is not a percentage with a time`,
		"10:24":         `"24" is not a time`,
		"10:0s":         `"0s" is not a time`,
		"10:1h 50:1h":   "is not a time",
		"0:1h,50:1h":    "must rise",
		"50:1h,10:1h":   "must rise",
		"10:1h,101:1h":  "must rise",
		"2.5:1h,100:1h": "is not a percentage",
		"100:1h":        "must be below 100%",
	} {
		steps, err := ParsePlan(text)
		if got := fmt.Sprint(steps, err); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}
