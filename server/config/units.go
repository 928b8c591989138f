package config

import (
	"fmt"
	"math"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"
)

// sizeWithUnit has no comma, which separates thousands in some countries and decimals in others.
var sizeWithUnit = regexp.MustCompile(`^(\d+(?:\.\d+)?) *(?:B|([KMGTP])(I?)B?)$`)

// setSize parses a size with a unit into target, and reports whether the type of target can hold it.
func setSize(target reflect.Value, text string) bool {
	part := sizeWithUnit.FindStringSubmatch(strings.ToUpper(text))
	if part == nil {
		return false
	}
	n, err := strconv.ParseFloat(part[1], 64)
	base := 1000.0
	if part[3] != "" {
		base = 1024
	}
	n *= math.Pow(base, float64(strings.Index(" KMGTP", part[2])))
	return err == nil && setNumber(target, strconv.FormatFloat(n, 'f', 0, 64))
}

const day = 24 * time.Hour

var (
	durationPart  = regexp.MustCompile(`^(\d+(?:\.\d+)?) *([A-Za-z]+) *`)
	durationUnits = map[time.Duration]string{
		time.Millisecond: "ms",
		time.Second:      "s sec secs second seconds",
		time.Minute:      "m min mins minute minutes",
		time.Hour:        "h hr hrs hour hours",
		day:              "d day days",
		7 * day:          "w week weeks",
		30 * day:         "mo month months",
		365 * day:        "y year years",
	}
)

func decodeDuration(ctx *kong.DecodeContext, target reflect.Value) error {
	token, err := ctx.Scan.PopValue("duration")
	if err != nil {
		return err
	}
	text, examples := strings.TrimSpace(token.String()), "30s, 5m, 12h, 90d or 6 months"
	if strings.HasSuffix(ctx.Value.Name, "-retention") {
		if err := checkRetentionText(text); err != nil {
			return err
		}
		examples = "30d, 6 months or 1y"
	}
	d, ok := parseDuration(text)
	if !ok {
		return fmt.Errorf("%q is not a duration such as %s", token.String(), examples)
	}
	target.SetInt(int64(d))
	return nil
}

// setDays parses a duration of whole days into target, and reports whether text is one.
func setDays(target reflect.Value, text string) bool {
	d, ok := parseDuration(text)
	return ok && d%day == 0 && setNumber(target, strconv.FormatInt(int64(d/day), 10))
}

// InWords returns a duration in the largest unit that divides it, such as "6 minutes".
func InWords(d time.Duration) string {
	for _, unit := range []string{"year", "day", "hour", "minute", "second"} {
		if length := durationUnit(unit); d == length {
			return "1 " + unit
		} else if d%length == 0 {
			return fmt.Sprintf("%d %ss", int64(d/length), unit)
		}
	}
	return d.String()
}

// parseDuration accepts what [time.ParseDuration] does, and also "90d" and "1 day 12 hours".
func parseDuration(text string) (time.Duration, bool) {
	if d, err := time.ParseDuration(text); err == nil {
		return d, true
	}
	var sum float64
	for {
		part := durationPart.FindStringSubmatch(text)
		if part == nil {
			return 0, false
		}
		n, err := strconv.ParseFloat(part[1], 64)
		unit := durationUnit(part[2])
		if sum += n * float64(unit); err != nil || unit == 0 || sum >= math.MaxInt64 {
			return 0, false
		}
		if text = text[len(part[0]):]; text == "" {
			return time.Duration(math.Round(sum)), true
		}
	}
}

// durationUnit returns 0 for an unknown name, and for M, which can mean a minute or a month.
func durationUnit(name string) time.Duration {
	for unit, names := range durationUnits {
		if name != "M" && strings.Contains(" "+names+" ", " "+strings.ToLower(name)+" ") {
			return unit
		}
	}
	return 0
}
