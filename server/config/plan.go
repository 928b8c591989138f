package config

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"catbird/router/admin"
)

// DefaultPlan is the plan that the word "default" stands for.
const DefaultPlan = "10:24h,50:48h,100:7d"

var planStep = regexp.MustCompile(`^(\d+) *%? *(?::|=|for) *(.+)$`)

// ParsePlan parses the steps of a rollout, such as [DefaultPlan] or "10% for 1 day; 100% for 1 week".
func ParsePlan(text string) (steps []admin.RolloutStep, err error) {
	if strings.EqualFold(strings.TrimSpace(text), "default") {
		text = DefaultPlan
	}
	previous := 0
	for part := range strings.FieldsFuncSeq(strings.Join(strings.Fields(text), " "), func(r rune) bool { return r == ',' || r == ';' }) {
		part = strings.TrimSpace(part)
		match := planStep.FindStringSubmatch(part)
		if match == nil {
			return nil, fmt.Errorf("%q is not a percentage with a time. Write default, or steps such as %s", part, DefaultPlan)
		}
		percent, _ := strconv.Atoi(match[1]) // an overflow is above 100
		length, ok := parseDuration(match[2])
		switch {
		case !ok || length < time.Second || length > 365*day:
			return nil, fmt.Errorf("%q is not a time from 1s to 1y, such as 30m, 24h or 7d", match[2])
		case percent <= previous || percent > 100:
			return nil, fmt.Errorf("%q: the percentages must rise, from at least 1 to at most 100", part)
		}
		steps, previous = append(steps, admin.RolloutStep{Percent: percent, Seconds: length.Seconds()}), percent
	}
	if len(steps) == 0 || steps[0].Percent == 100 {
		return nil, errors.New("the first step must be below 100%, so that the two paths can be compared")
	}
	return steps, nil
}
