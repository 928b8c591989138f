package main

import (
	"fmt"
	"strings"
	"time"
)

// run is one check of a model.
type run struct {
	name  string // model/what, unique
	model string
	// sizes are definitions for the model, NAME or NAME=value.
	sizes []string
	// without is the name of the removed safeguard, "" for none.
	without string
	// unsafe is true if the run must fail.
	unsafe bool
	// live is true for liveness properties, which are checked under weak fairness, and false for safety properties.
	live bool
	// stuck is true if processes may wait forever.
	stuck bool
	long  bool
}

// family is a model with its safeguards.
type family struct {
	model string
	live  bool
	stuck bool
	// holds are runs with all safeguards, which must hold.
	holds []sized
	// missed are safeguards. Each is removed in a run with sizes, which must fail.
	missed []string
	sizes  []string
	// more are other runs that must fail.
	more []sized
}

type sized struct {
	name    string
	sizes   []string
	without string
	long    bool
}

var families = []family{
	{
		model: "claim",
		holds: []sized{
			{name: "small", sizes: []string{"EMAX=1", "FMAX=2"}},
			{name: "slow", sizes: []string{"EMAX=1", "FMAX=2", "T=2", "TTL=2"}},
			{name: "both-lapse", sizes: []string{"EMAX=1", "FMAX=2", "LAPSE", "PROMPT"}},
			{name: "more-fences", sizes: []string{"EMAX=1", "FMAX=3"}},
			{name: "both-lapse-late", sizes: []string{"EMAX=1", "FMAX=2", "LAPSE"}, long: true},
			{name: "large", sizes: []string{"EMAX=2", "FMAX=3"}, long: true},
		},
		missed: []string{
			"RENEW_IGNORES_END", "MARK_UNCOND", "DEADLINE_FROM_RECEIPT", "CHECK_FIRST", "CUR_SESSION", "END_FIRST",
			"RELEASE_BEFORE_DROP", "DIRECT_IGNORES_CLAIM", "DIRECT_KEEPS_FENCE", "APPEND_NOFENCE",
			"NO_PENDING", "RELOAD_NOBUMP", "UNKNOWN_GOES_ON",
		},
		sizes: []string{"EMAX=1", "FMAX=2"},
		more: []sized{
			{name: "RELEASE_NOFENCE", sizes: []string{"EMAX=2", "FMAX=3"}, without: "RELEASE_NOFENCE"}, // needs three fences
			{name: "trust-outlasts-ttl", sizes: []string{"EMAX=1", "FMAX=2", "T=2", "TTL=1"}},
		},
	},
	{
		model:  "mailbox",
		holds:  []sized{{name: "built"}},
		missed: []string{"CHECK_THEN_MARK", "GONE_ACCEPTS", "FORGET_ANY", "KEEP_SNAPSHOT", "RELEASE_NOFENCE", "NO_SECOND_LOOK", "MAIL_LEFT"},
	},
	{
		model:  "batch",
		holds:  []sized{{name: "built"}},
		missed: []string{"UNORDERED", "READ_BEFORE_LOCK", "ALL_OR_NOTHING", "PART_IS_NOTHING", "NO_IDLE_TIMEOUT", "ANSWER_FIRST"},
	},
	{
		model:  "unread",
		holds:  []sized{{name: "built"}},
		missed: []string{"READ_BEFORE_LOCK", "OWN_AFTER_WAIT", "SET_READ", "JOIN_AT_ZERO", "PURGE_UNCOUNTED"},
	},
	{
		model:  "progress",
		live:   true,
		holds:  []sized{{name: "built"}},
		missed: []string{"NO_IDLE_TIMEOUT", "NOBODY_ENDS"},
	},
	{
		model: "handoff",
		live:  true,
		holds: []sized{
			{name: "served"},
			{name: "ends", sizes: []string{"MOVES"}},
			{name: "lapsed", sizes: []string{"LAPSED"}},
		},
		missed: []string{"RING_STRICT", "NO_AGREE"},
		more: []sized{
			{name: "LAPSED_REFUSES", sizes: []string{"LAPSED"}, without: "LAPSED_REFUSES"},
			{name: "ends-NO_AGREE", sizes: []string{"MOVES"}, without: "NO_AGREE"},
		},
	},
	{
		model:  "release",
		live:   true,
		holds:  []sized{{name: "built"}},
		missed: []string{"ASK_ONCE", "OWNER_STAYS"},
	},
	{
		model:  "reach",
		holds:  []sized{{name: "built"}},
		missed: []string{"ANY_RENEWAL", "AT_ONCE"},
	},
	{
		model:  "retry",
		stuck:  true,
		holds:  []sized{{name: "epoch"}, {name: "no-epoch", sizes: []string{"KIND=2"}}},
		missed: []string{"NO_LOOKUP", "PASS_REFUSAL"},
		more: []sized{
			{name: "no-epoch-NO_LOOKUP", sizes: []string{"KIND=2"}, without: "NO_LOOKUP"},
			{name: "no-epoch-PASS_REFUSAL", sizes: []string{"KIND=2"}, without: "PASS_REFUSAL"},
		},
	},
}

// runs returns every run, in order.
func runs() []run {
	var out []run
	for _, f := range families {
		base := run{model: f.model, live: f.live, stuck: f.stuck}
		add := func(s sized, unsafe bool) {
			r := base
			r.name, r.sizes, r.without, r.long, r.unsafe = f.model+"/"+s.name, s.sizes, s.without, s.long, unsafe
			out = append(out, r)
		}
		for _, s := range f.holds {
			add(s, false)
		}
		for _, m := range f.missed {
			add(sized{name: m, sizes: f.sizes, without: m}, true)
		}
		for _, s := range f.more {
			add(s, true)
		}
	}
	return out
}

// flags returns the definitions for the model.
func (r run) flags() []string {
	var out []string
	for _, s := range r.sizes {
		out = append(out, "-D"+s)
	}
	if r.without != "" {
		out = append(out, "-DM_"+r.without)
	}
	return out
}

func (r run) defines() string { return strings.Join(r.flags(), " ") }

const (
	shortMemory, longMemory = 3000, 9000 // MB
	// Time limits, much longer than necessary on an idle machine.
	shortLimit, longLimit = 15 * time.Minute, time.Hour
	depth                 = 400_000 // steps
)

// limit returns the time limit.
func (r run) limit() time.Duration {
	if r.long {
		return longLimit
	}
	return shortLimit
}

// build returns the flags for the C compiler.
func (r run) build() []string {
	memory := shortMemory
	if r.long {
		memory = longMemory
	}
	out := []string{"-O1", "-w", fmt.Sprintf("-DMEMLIM=%d", memory)}
	if r.live {
		return append(out, "-DNFAIR=4")
	}
	return append(out, "-DSAFETY", "-DCOLLAPSE")
}

// search returns the arguments for pan, the program that spin generates.
func (r run) search() []string {
	out := []string{fmt.Sprintf("-m%d", depth)}
	if r.live {
		out = append(out, "-a", "-f")
	}
	if r.stuck {
		out = append(out, "-E")
	}
	return out
}

// unexpected describes an unexpected result. It returns "" if the result is as expected.
func (r run) unexpected(res result) string {
	switch {
	case r.unsafe && res.errors == 0:
		return "expected to fail"
	case !r.unsafe && res.errors > 0:
		return "expected to hold"
	case !r.unsafe && res.partial != "":
		return res.partial
	default:
		return ""
	}
}
