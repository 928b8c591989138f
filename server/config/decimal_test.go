package config

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"
)

func TestVariablesAreDecimal(t *testing.T) {
	t.Setenv("ACTOR_ROLLOUT_PERCENT", "050")
	t.Setenv("SERVER_PORT", "08088")
	t.Setenv("ACTOR_MAX", "100_000")
	c, err := load(t)
	if err != nil || c.Actors.RolloutPercent != 50 || c.Server.Port != 8088 || c.Actors.Max != 100000 {
		t.Errorf("got %d, %d, %d, %v; want 50, 8088, 100000", c.Actors.RolloutPercent, c.Server.Port, c.Actors.Max, err)
	}
	for _, name := range []string{"ACTOR_MAX", "RATE_LIMIT_RPS"} {
		for _, v := range []string{"0x10", "0x1p4", "0o17", "0b11", "1,000", "1 000", "_1", "1__0", "Inf", ".", "+", "1e999"} {
			t.Run(name+"="+v, func(t *testing.T) {
				t.Setenv(name, v)
				if _, err := load(t); err == nil || !strings.Contains(err.Error(), name) || !strings.Contains(err.Error(), "decimal") {
					t.Errorf("err = %v, want one that names the variable and asks for a decimal number", err)
				}
			})
		}
	}
}

func TestFlagsOfEveryTypeAreDecimal(t *testing.T) {
	var flags struct {
		Optional *int64
		Seed     uint64
		Rate     float64
		Sizes    []int
		Wait     time.Duration
	}
	k, err := kong.New(&flags, DecimalNumbers())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := k.Parse([]string{"--optional=-010", "--seed", "010", "--rate=010.5", "--sizes=010,09", "--wait=010s"}); err != nil {
		t.Fatal(err)
	}
	if got, want := fmt.Sprint(*flags.Optional, flags.Seed, flags.Rate, flags.Sizes, flags.Wait), "-10 10 10.5 [10 9] 10s"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
