package config

import (
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"
)

// DecimalNumbers makes a parser read the numbers in all flags and variables as decimal. Without it,
// kong reads 050 as 40 and 0x10 as 16. It also accepts durations such as 90d, and sizes such as 100MB
// in flags whose name ends in -bytes. Every command must pass it to [kong.New].
func DecimalNumbers() kong.Option {
	return kong.OptionFunc(func(k *kong.Kong) error {
		for _, kind := range []reflect.Kind{
			reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64,
			reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64,
			reflect.Float32, reflect.Float64,
		} {
			if err := kong.KindMapper(kind, kong.MapperFunc(decodeDecimal)).Apply(k); err != nil {
				return err
			}
		}
		return kong.TypeMapper(reflect.TypeFor[time.Duration](), kong.MapperFunc(decodeDuration)).Apply(k)
	})
}

// decimalNumber matches a number whose digits may be grouped by underscores, as in 100_000.
var decimalNumber = regexp.MustCompile(`^[+-]?(\d+(_\d+)*)?(\.(\d+(_\d+)*)?)?([eE][+-]?\d+)?$`)

func decodeDecimal(ctx *kong.DecodeContext, target reflect.Value) error {
	token, err := ctx.Scan.PopValue("number")
	if err != nil {
		return err
	}
	text := strings.TrimSpace(token.String())
	if decimalNumber.MatchString(text) && setNumber(target, strings.ReplaceAll(text, "_", "")) {
		if strings.HasSuffix(ctx.Value.Name, "-bytes") && len(ctx.Value.Tag.Envs) > 0 {
			return checkSizeText(text)
		}
		return nil
	}
	if strings.HasSuffix(ctx.Value.Name, "-bytes") {
		if setSize(target, text) {
			return nil
		}
		return fmt.Errorf("%q is not a size such as 100MB, 1.5GiB or a decimal number of bytes", text)
	}
	if strings.HasSuffix(ctx.Value.Name, "-days") {
		if setDays(target, text) {
			return nil
		}
		return fmt.Errorf("%q is not a whole decimal number of days, such as 14, 14d or 2 weeks", text)
	}
	if target.CanFloat() {
		return fmt.Errorf("%q is not a decimal number such as 2.5", text)
	}
	return fmt.Errorf("%q is not a whole decimal number, or is out of range", text)
}

// setNumber parses text into target, and reports whether the type of target can hold it.
func setNumber(target reflect.Value, text string) bool {
	bits := target.Type().Bits()
	switch {
	case target.CanInt():
		n, err := strconv.ParseInt(text, 10, bits)
		target.SetInt(n)
		return err == nil
	case target.CanUint():
		n, err := strconv.ParseUint(text, 10, bits)
		target.SetUint(n)
		return err == nil
	default:
		n, err := strconv.ParseFloat(text, bits)
		target.SetFloat(n)
		return err == nil
	}
}
