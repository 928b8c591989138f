package main

import (
	"context"
	"time"
)

const (
	actorsOff = "ENABLE_ACTOR_SYSTEM=false"
	// keptSends is how much of the baseline's throughput send-many must keep.
	keptSends = .9
)

// loadSide returns a side that runs l.
func (s *suite) loadSide(l sendLoad) side {
	return func(ctx context.Context, d time.Duration) (sample, error) { return s.runLoad(ctx, l, d) }
}

// sendToMany measures messages to many conversations.
func (s *suite) sendToMany(ctx context.Context) ([]result, error) {
	const name = "sendMessage, 1,000 conversations of 10"
	load := sendLoad{conversations: 1000, members: 10}
	if s.Base != "" {
		return s.compareWithBase(ctx, name, keptSends, load)
	}
	base, baseDir, err := s.baseline(ctx)
	if err != nil {
		return nil, err
	}
	js, err := s.buildModule(ctx, "jetstream")
	if err != nil {
		return nil, err
	}
	sides, err := s.alternate(ctx,
		s.loadSide(load),
		jetStream{binary: js}.run,
		s.loadSide(sendLoad{conversations: 1000, members: 10, settings: []string{actorsOff}}),
		s.loadSide(sendLoad{conversations: 20, members: 500}),
		s.loadSide(sendLoad{conversations: 200, members: 500}),
		s.loadSide(sendLoad{conversations: 1000, members: 10, binaries: baseDir}))
	if err != nil {
		return nil, err
	}
	kept := compare(name+", now / "+base, keptSends, sides[0], sides[5])
	rival := compare("the same / NATS JetStream", 1.3, sides[0], sides[1])
	return []result{
		kept.aim(atLeast(1.5), kept.Ratio),
		rival.aim(atLeast(2), rival.Ratio),
		compare("the same, actors on / off", 0, sides[0], sides[2]),
		compare("20 conversations of 500 / 1,000 of 10", .8, sides[3], sides[0]),
		compare("200 conversations of 500 / 1,000 of 10", .8, sides[4], sides[0]),
	}, nil
}

// sendToOne measures messages to one conversation.
func (s *suite) sendToOne(ctx context.Context) ([]result, error) {
	const name = "sendMessage, one conversation of 10"
	load := sendLoad{conversations: 1, members: 10, settings: []string{"RATE_LIMIT_RPS=0"}} // ten senders would exceed the default limit
	if s.Base != "" {
		return s.compareWithBase(ctx, name, 0, load)
	}
	direct := load
	direct.settings = append([]string{actorsOff}, load.settings...)
	sides, err := s.alternate(ctx, s.loadSide(load), s.loadSide(direct))
	if err != nil {
		return nil, err
	}
	return []result{compare(name+", actors on / off", 0, sides[0], sides[1])}, nil
}

// compareWithBase runs a load with the current binaries and with those of the commit Base.
func (s *suite) compareWithBase(ctx context.Context, name string, target float64, load sendLoad) ([]result, error) {
	old := load
	old.binaries = s.baseDir
	sides, err := s.alternate(ctx, s.loadSide(load), s.loadSide(old))
	if err != nil {
		return nil, err
	}
	return []result{compare(name+", now / "+s.Base, target, sides[0], sides[1])}, nil
}
