package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// measurePrograms measures the released programs: P1, P2, P13 to P16, and growth or one of its parts if it is
// requested by name.
func measurePrograms(ctx context.Context, o Options) (rows []Row, err error) {
	grow := func(part string) bool {
		return slices.Contains(o.Only, "growth") || slices.Contains(o.Only, part)
	}
	if !slices.ContainsFunc([]string{"P1", "P2", "P13", "P14", "P15", "P16"}, o.wants) &&
		!slices.ContainsFunc([]string{growthMembers, growthConvos, growthMessages}, grow) {
		return nil, nil
	}
	p, err := startPrograms(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, p.close()) }()
	base := ""
	if o.Base != "" {
		if base, err = p.buildCommit(ctx, o.Base); err != nil {
			return nil, err
		}
	}
	for _, figure := range []struct {
		name    string
		wanted  bool
		measure func() ([]Row, error)
	}{
		{"P1", o.wants("P1") && base == "", func() ([]Row, error) { return p.many(ctx, o.Effort) }},
		{"P1", o.wants("P1") && base != "", func() ([]Row, error) {
			return p.against(ctx, o, base, "P1 sendMessage, 1,000 conversations of 10", sending{conversations: 1000, members: 10})
		}},
		{"P2", o.wants("P2") && base == "", func() ([]Row, error) { return p.hot(ctx, o.Effort) }},
		{"P2", o.wants("P2") && base != "", func() ([]Row, error) {
			return p.against(ctx, o, base, "P2 sendMessage, one hot conversation of 10", oneHot)
		}},
		{"P13", o.wants("P13"), func() ([]Row, error) { return p.convoLists(ctx, o, base) }},
		{"P14", o.wants("P14"), func() ([]Row, error) { return p.fanOut(ctx, o.Effort) }},
		{"P15", o.wants("P15"), func() ([]Row, error) { return p.eventLatency(ctx, o.Effort) }},
		{"P16", o.wants("P16"), func() ([]Row, error) { return publishingCost(ctx, o.Effort) }},
		{growthMembers, grow(growthMembers), func() ([]Row, error) { return p.moreMembers(ctx, o) }},
		{growthConvos, grow(growthConvos), func() ([]Row, error) { return p.moreConvos(ctx) }},
		{growthMessages, grow(growthMessages), func() ([]Row, error) { return p.moreMessages(ctx, o) }},
	} {
		if !figure.wanted {
			continue
		}
		fmt.Fprintf(o.Log, "measuring %s\n", figure.name)
		more, err := figure.measure()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", figure.name, err)
		}
		rows = append(rows, more...)
	}
	return rows, nil
}

// The parts of growth.
const (
	growthMembers  = "growth-members"
	growthConvos   = "growth-conversations"
	growthMessages = "growth-messages"
)

const actorsOff = "ENABLE_ACTOR_SYSTEM=false"

// oneHot is one busy conversation. Its ten members exceed the default rate limit.
var oneHot = sending{conversations: 1, members: 10, settings: []string{"RATE_LIMIT_RPS=0"}}

// side returns a side that runs s.
func (p *programs) side(s sending) side {
	return func(ctx context.Context, d time.Duration) (sample, error) { return p.run(ctx, s, d) }
}

// many measures P1: messages to many conversations.
func (p *programs) many(ctx context.Context, e Effort) ([]Row, error) {
	js, err := p.buildModule(ctx, "jetstream")
	if err != nil {
		return nil, err
	}
	all, err := alternate(ctx, e,
		p.side(sending{conversations: 1000, members: 10}),
		jetStream{js}.run,
		p.side(sending{conversations: 1000, members: 10, settings: []string{actorsOff}}),
		p.side(sending{conversations: 20, members: 500}),
		p.side(sending{conversations: 200, members: 500}))
	if err != nil {
		return nil, err
	}
	return []Row{
		compare("P1 sendMessage, 1,000 conversations of 10 / NATS JetStream", 1.5, all[0], all[1]),
		compare("P1 the same, actors on / off", 0, all[0], all[2]),
		compare("P1 20 conversations of 500 / 1,000 of 10", .8, all[3], all[0]),
		compare("P1 200 conversations of 500 / 1,000 of 10", .8, all[4], all[0]),
	}, nil
}

// hot measures P2: messages to one conversation.
func (p *programs) hot(ctx context.Context, e Effort) ([]Row, error) {
	direct := oneHot
	direct.settings = append([]string{actorsOff}, oneHot.settings...)
	all, err := alternate(ctx, e, p.side(oneHot), p.side(direct))
	if err != nil {
		return nil, err
	}
	return []Row{compare("P2 sendMessage, one hot conversation of 10, actors on / off", 0, all[0], all[1])}, nil
}

// against compares this source with base, the programs of another commit.
func (p *programs) against(ctx context.Context, o Options, base, name string, s sending) ([]Row, error) {
	old := s
	old.programs = base
	all, err := alternate(ctx, o.Effort, p.side(s), p.side(old))
	if err != nil {
		return nil, err
	}
	return []Row{compare(name+", now / "+o.Base, 0, all[0], all[1])}, nil
}
