package linearizability

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

const (
	ruleOneOwner = "nodes serve a conversation from memory one at a time"
	ruleFences   = "each owner of a conversation has a higher fence than the one before"
)

// checkOwnership checks the owners of every conversation.
func checkOwnership(all []OwnershipInterval) []Violation {
	byConvo := map[string][]OwnershipInterval{}
	for _, interval := range all {
		byConvo[interval.Convo] = append(byConvo[interval.Convo], interval)
	}
	var out []Violation
	for _, list := range byConvo {
		out = append(out, checkOwners(merge(list))...)
	}
	slices.SortFunc(out, func(a, b Violation) int { return strings.Compare(a.Convo, b.Convo) })
	return out
}

// merge joins intervals of the same owner and sorts them by start time. Each fence is used only
// once, so a node that had it at two times also had it in between.
func merge(list []OwnershipInterval) []OwnershipInterval {
	type owner struct {
		node, session string
		fence         int64
	}
	index := map[owner]int{}
	var out []OwnershipInterval
	for _, interval := range list {
		k := owner{interval.Node, interval.Session, interval.Fence}
		i, known := index[k]
		if !known {
			index[k] = len(out)
			out = append(out, interval)
			continue
		}
		out[i].From, out[i].To = min(out[i].From, interval.From), max(out[i].To, interval.To)
	}
	slices.SortFunc(out, func(a, b OwnershipInterval) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.Fence, b.Fence))
	})
	return out
}

// checkOwners compares each interval with the previous ones, and reports at most one violation for
// each.
func checkOwners(list []OwnershipInterval) (out []Violation) {
	for i, b := range list {
		for _, a := range list[:i] {
			rule := violatedRule(a, b)
			if rule == "" {
				continue
			}
			out = append(out, Violation{Convo: b.Convo, Rule: rule, Text: a.String() + "\n" + b.String() + "\n"})
			break
		}
	}
	return out
}

// violatedRule returns the rule that two intervals violate, or "". Their order may be unknown.
func violatedRule(a, b OwnershipInterval) (rule string) {
	aFirst, bFirst := a.From < b.To, b.From < a.To // at some time, one was the owner before the other
	switch {
	case aFirst && bFirst:
		return ruleOneOwner
	case a.Fence == b.Fence || (aFirst && a.Fence > b.Fence) || (bFirst && b.Fence > a.Fence):
		return ruleFences
	}
	return ""
}

// String returns the interval as one line.
func (o OwnershipInterval) String() string {
	line := fmt.Sprintf("%s to %s  %s served %s under fence %d", o.From, o.To, o.Node, o.Convo, o.Fence)
	if o.Session != "" {
		line += " in session " + o.Session
	}
	return line
}
