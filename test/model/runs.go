package main

import (
	"fmt"
	"time"
)

// run is one check of a model.
type run struct {
	name  string // model/variant, unique
	model string
	// defines are preprocessor definitions, each NAME or NAME=value.
	defines []string
	// removed is the name of the removed safeguard, or "" if there is none.
	removed string
	// expectFailure is true if the run must fail.
	expectFailure bool
	// liveness selects a check of liveness properties under weak fairness, instead of safety
	// properties.
	liveness bool
	// mayBlock is true if processes may wait forever.
	mayBlock bool
	long     bool
}

// modelSpec lists the runs of one model.
type modelSpec struct {
	model    string
	liveness bool
	mayBlock bool
	// mustHold lists the runs with all safeguards in place.
	mustHold []variant
	// safeguards are removed one at a time, each in a run that uses defines and must fail.
	safeguards []string
	defines    []string
	// mustFail lists further runs that must fail.
	mustFail []variant
}

// variant is one configuration of a model.
type variant struct {
	name    string
	defines []string
	removed string
	long    bool
}

var modelSpecs = []modelSpec{
	{
		model: "claim",
		mustHold: []variant{
			{name: "small", defines: []string{"EMAX=1", "FMAX=2"}},
			{name: "slow", defines: []string{"EMAX=1", "FMAX=2", "T=2", "TTL=2"}},
			{name: "both-lapse", defines: []string{"EMAX=1", "FMAX=2", "LAPSE", "PROMPT"}},
			{name: "more-commits", defines: []string{"EMAX=2", "FMAX=2"}},
			{name: "more-fences", defines: []string{"EMAX=1", "FMAX=3"}},
			{name: "both-lapse-late", defines: []string{"EMAX=1", "FMAX=2", "LAPSE", "CLAIM_FIRST"}, long: true},
			{name: "large", defines: []string{"EMAX=2", "FMAX=3", "CLAIM_FIRST"}, long: true},
		},
		safeguards: []string{
			"RENEW_IGNORES_END", "MARK_UNCOND", "DEADLINE_FROM_RECEIPT", "CHECK_FIRST", "CUR_SESSION", "END_FIRST",
			"RELEASE_BEFORE_DROP", "DIRECT_IGNORES_CLAIM", "DIRECT_KEEPS_FENCE", "APPEND_NOFENCE",
			"NO_PENDING", "RELOAD_NOBUMP", "UNKNOWN_GOES_ON",
			"PEEK_IGNORES_CLAIM", "PEEK_NOFENCE", "PEEK_NOREV", "PEEK_NOBUMP", "PEEK_SERVES",
		},
		defines: []string{"EMAX=1", "FMAX=2"},
		mustFail: []variant{
			{name: "RELEASE_NOFENCE", defines: []string{"EMAX=2", "FMAX=3", "CLAIM_FIRST"}, removed: "RELEASE_NOFENCE"}, // needs three fences
			{name: "trust-outlasts-ttl", defines: []string{"EMAX=1", "FMAX=2", "T=2", "TTL=1"}},
		},
	},
	{
		model:      "mailbox",
		mustHold:   []variant{{name: "built"}},
		safeguards: []string{"CHECK_THEN_MARK", "GONE_ACCEPTS", "FORGET_ANY", "KEEP_SNAPSHOT", "RELEASE_NOFENCE", "NO_SECOND_LOOK", "MAIL_LEFT"},
	},
	{
		model:      "batch",
		mustHold:   []variant{{name: "built"}},
		safeguards: []string{"UNORDERED", "READ_BEFORE_LOCK", "ALL_OR_NOTHING", "PART_IS_NOTHING", "NO_IDLE_TIMEOUT", "ANSWER_FIRST"},
	},
	{
		model:      "unread",
		mustHold:   []variant{{name: "built"}},
		safeguards: []string{"READ_BEFORE_LOCK", "OWN_AFTER_WAIT", "SET_READ", "JOIN_AT_ZERO", "PURGE_UNCOUNTED"},
	},
	{
		model:      "progress",
		liveness:   true,
		mustHold:   []variant{{name: "built"}},
		safeguards: []string{"NO_IDLE_TIMEOUT", "NOBODY_ENDS"},
	},
	{
		model:    "handoff",
		liveness: true,
		mustHold: []variant{
			{name: "served"},
			{name: "ends", defines: []string{"MOVES"}},
			{name: "lapsed", defines: []string{"LAPSED"}},
		},
		safeguards: []string{"RING_STRICT", "NO_AGREE"},
		mustFail: []variant{
			{name: "LAPSED_REFUSES", defines: []string{"LAPSED"}, removed: "LAPSED_REFUSES"},
			{name: "ends-NO_AGREE", defines: []string{"MOVES"}, removed: "NO_AGREE"},
		},
	},
	{
		model:      "release",
		liveness:   true,
		mustHold:   []variant{{name: "built"}},
		safeguards: []string{"ASK_ONCE", "OWNER_STAYS"},
	},
	{
		model:      "reach",
		mustHold:   []variant{{name: "built"}},
		safeguards: []string{"ANY_RENEWAL", "AT_ONCE"},
	},
	{
		model:      "retry",
		mayBlock:   true,
		mustHold:   []variant{{name: "epoch"}, {name: "no-epoch", defines: []string{"KIND=2"}}},
		safeguards: []string{"NO_LOOKUP", "PASS_REFUSAL"},
		mustFail: []variant{
			{name: "no-epoch-NO_LOOKUP", defines: []string{"KIND=2"}, removed: "NO_LOOKUP"},
			{name: "no-epoch-PASS_REFUSAL", defines: []string{"KIND=2"}, removed: "PASS_REFUSAL"},
		},
	},
}

// allRuns returns every run, in order.
func allRuns() []run {
	var out []run
	for _, f := range modelSpecs {
		base := run{model: f.model, liveness: f.liveness, mayBlock: f.mayBlock}
		add := func(v variant, expectFailure bool) {
			r := base
			r.name, r.defines, r.removed, r.long, r.expectFailure = f.model+"/"+v.name, v.defines, v.removed, v.long, expectFailure
			out = append(out, r)
		}
		for _, v := range f.mustHold {
			add(v, false)
		}
		for _, m := range f.safeguards {
			add(variant{name: m, defines: f.defines, removed: m}, true)
		}
		for _, v := range f.mustFail {
			add(v, true)
		}
	}
	return out
}

// flags returns the preprocessor flags for spin.
func (r run) flags() []string {
	var out []string
	for _, v := range r.defines {
		out = append(out, "-D"+v)
	}
	if r.removed != "" {
		out = append(out, "-DM_"+r.removed)
	}
	return out
}

const (
	shortMemory, longMemory = 3000, 9000 // MB
	// Time limits, much longer than necessary on an idle machine.
	shortTimeout, longTimeout = 15 * time.Minute, time.Hour
	maxDepth                  = 400_000 // steps
)

func (r run) timeout() time.Duration {
	if r.long {
		return longTimeout
	}
	return shortTimeout
}

// compilerFlags returns the flags for the C compiler.
func (r run) compilerFlags() []string {
	memory := shortMemory
	if r.long {
		memory = longMemory
	}
	out := []string{"-O1", "-w", fmt.Sprintf("-DMEMLIM=%d", memory)}
	if r.liveness {
		return append(out, "-DNFAIR=4")
	}
	return append(out, "-DSAFETY", "-DCOLLAPSE")
}

// panFlags returns the arguments for pan, the program that spin generates.
func (r run) panFlags() []string {
	out := []string{fmt.Sprintf("-m%d", maxDepth)}
	if r.liveness {
		out = append(out, "-a", "-f")
	}
	if r.mayBlock {
		out = append(out, "-E")
	}
	return out
}

// unexpected describes an unexpected result. It returns "" if the result is as expected.
func (r run) unexpected(res result) string {
	switch {
	case r.expectFailure && res.errors == 0:
		return "expected to fail"
	case !r.expectFailure && res.errors > 0:
		return "expected to hold"
	case !r.expectFailure && res.partial != "":
		return res.partial
	default:
		return ""
	}
}
