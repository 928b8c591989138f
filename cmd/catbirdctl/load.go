package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"runtime/debug"
	"time"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/internal/printable"
	"catbird/internal/workload"
	"catbird/server/telemetry"
)

type loadCmd struct {
	accountFlags

	Duration time.Duration `name:"duration" short:"d" required:"" help:"How long to start new operations."`
	Rate     float64       `name:"rate" placeholder:"N" help:"Operations per second, evenly spaced (open loop); latency is then measured from each operation's scheduled time. Without it, each client starts an operation when its previous one finishes (closed loop)."`
	Clients  int           `name:"clients" placeholder:"N" help:"Maximum number of concurrent operations. The default is 16 in a closed loop and 256 in an open loop."`

	FollowOwner bool `name:"follow-owner" help:"With the URLs of several nodes, send changes and getEpoch to the node that owns the conversation, as a load balancer does with the header Catbird-Owner."`

	Chat bool `name:"chat" help:"Behave like a chat app: conversations are protected, all members receive each message and mark it as read, one message in 50 has a file, and members come and go. Each account gets a device named load, so use only test accounts."`

	Everyday bool `name:"everyday" help:"Like --chat, but four of five accounts are away. They open the app from time to time, fetch what they have missed, and half of them keep a backup. The others also send typing indicators. Of 22 operations, five are messages."`

	Conversations int              `name:"conversations" default:"100" help:"Conversations to create."`
	Members       int              `name:"members" default:"5" help:"Members of each conversation. Membership changes keep a conversation between half and twice that size."`
	Mix           string           `name:"mix" placeholder:"OPERATION=WEIGHT,…" help:"How often to run sendMessage, commit, addMembers, leaveConvo, getEpoch, getMessages, getCommits, getConvos, updateRead, sendEphemeral and openApp. The default is mostly sendMessage and, without --chat, getMessages."`
	Payload       workload.Payload `name:"payload" default:"random" help:"Messages and commits: random bytes, or mls for recorded ones."`
	Size          int              `name:"size" placeholder:"BYTES" help:"Size of random messages and commits. The default is 1024, or 523 with --everyday."`
	Seed          uint64           `name:"seed" default:"1" help:"Determines the sequence of operations."`

	AttemptTimeout time.Duration `name:"attempt-timeout" default:"10s" help:"Timeout of one request. --timeout limits an operation with all its retries, to 30s by default."`
	Attempts       int           `name:"attempts" default:"6" help:"Maximum number of attempts of a request, all with the same idempotency key. 1 disables retries."`
	VerifyTimeout  time.Duration `name:"verify-timeout" default:"2m" help:"Timeout of the verification at the end."`

	MaxFailed *int64 `name:"max-failed" placeholder:"N" help:"Exit with 1 if more than N operations fail. By default, failed operations do not change the exit code."`
	HTML      string `name:"html" placeholder:"FILE" help:"Also write the report as an HTML page with plots."`
	Events    string `name:"events" placeholder:"FILE" help:"Events to mark in the plots: JSON lines {\"time\":…,\"text\":…}. The file may grow during the load."`
	Quiet     bool   `name:"quiet" short:"q" help:"Do not show progress."`
}

// loadFlags maps the fields of workload.Config to their flags.
var loadFlags = map[string]string{
	"Duration": "--duration", "Rate": "--rate", "Clients": "--clients", "Conversations": "--conversations", "Members": "--members",
	"Mix": "--mix", "Payload": "--payload", "MessageBytes": "--size", "Timeout": "--timeout", "VerifyTimeout": "--verify-timeout",
	"DIDs": "--token or --keys",
}

// Run puts load on the nodes, and reports and verifies the result. The first interrupt ends the load
// early.
func (c *loadCmd) Run(ctx context.Context, t *tool) (err error) {
	// By default, garbage collection would take a tenth of the load generator's CPU time.
	debug.SetGCPercent(400)
	progress := newLoadProgress(t.err, c.Quiet)
	engine, err := c.engine(t, progress.show)
	if err != nil {
		return err
	}
	var page *os.File
	if c.HTML != "" { // created before the load, so that an invalid name is noticed early
		if page, err = os.Create(c.HTML); err != nil {
			return fmt.Errorf("--html: %w", err)
		}
		defer func() { err = errors.Join(err, page.Close()) }()
	}
	stop := context.AfterFunc(ctx, func() {
		progress.printLine("interrupted: stopping the load and verifying it; interrupt again to quit immediately")
		engine.Stop()
	})
	defer stop()
	report, err := engine.Run(context.WithoutCancel(ctx))
	progress.clear()
	if catbird.NameOf(err) == conversation.InvalidToken {
		err = fmt.Errorf("%w; check that SERVICE_DID and JWT_SECRET are those of the server", err)
	}
	if err != nil {
		return err
	}
	report.Tool = telemetry.Version()
	write := report.Write
	if t.json {
		write = report.WriteJSON
	}
	if err := write(printable.NewWriter(t.out)); err != nil {
		return err
	}
	if page != nil {
		if err := report.WriteHTML(page); err != nil {
			return err
		}
	}
	if c.MaxFailed != nil && report.Total.Failed > *c.MaxFailed {
		progress.printLine("%d operations failed, more than --max-failed=%d", report.Total.Failed, *c.MaxFailed)
		return errCheckFailed
	}
	if !report.OK() {
		return errCheckFailed
	}
	return nil
}

// engine returns the engine for the flags. Its errors name the invalid flag.
func (c *loadCmd) engine(t *tool, progress func(workload.Progress)) (*workload.Engine, error) {
	var mix workload.Mix // nil selects the default
	if c.Mix != "" {
		var err error
		if mix, err = workload.ParseMix(c.Mix); err != nil {
			return nil, fmt.Errorf("--mix: %w", err)
		}
	}
	simulatedAccounts := workload.SimulatedAccounts
	if c.Everyday {
		if simulatedAccounts = workload.EverydayAccounts; mix == nil {
			mix = workload.EverydayMix()
		}
	}
	cfg := workload.Config{
		BaseURLs: c.URL, Conversations: c.Conversations, Members: c.Members, Mix: mix, Payload: c.Payload, MessageBytes: c.Size,
		Clients: c.Clients, Rate: c.Rate, Duration: c.Duration, Seed: c.Seed, Timeout: t.timeout, AttemptTimeout: c.AttemptTimeout,
		Attempts: c.Attempts, VerifyTimeout: c.VerifyTimeout, EventsFile: c.Events, Progress: progress, FollowOwner: c.FollowOwner,
		Chat: c.Chat || c.Everyday,
	}
	if !c.Everyday { // whose apps each have their own connections
		cfg.HTTP = &http.Client{Transport: workload.NewTransport()}
	}
	switch accounts, err := c.accounts(); {
	case err != nil:
		return nil, err
	case accounts != nil:
		if end := time.Now().Add(c.Duration); !accounts.Expires.IsZero() && accounts.Expires.Before(end) {
			return nil, fmt.Errorf("--token: a token expires at %s, before the load ends at %s",
				accounts.Expires.UTC().Format(time.RFC3339), end.UTC().Format(time.RFC3339))
		}
		cfg.DIDs, cfg.Token, cfg.ServiceTokens = accounts.DIDs, accounts.Token, accounts.ServiceTokens
	case c.JWTSecret != "":
		cfg.Token = catbird.HS256([]byte(c.JWTSecret.Reveal()), c.Audience)
		cfg.DIDs, cfg.DeviceKeys = simulatedAccounts(c.Conversations, c.Members), true
	default:
		return nil, errNoAccounts
	}
	engine, err := workload.New(cfg)
	var invalid *workload.ConfigError
	if errors.As(err, &invalid) && loadFlags[invalid.Field] != "" {
		return nil, fmt.Errorf("%s: %s", loadFlags[invalid.Field], invalid.Reason)
	}
	return engine, err
}
