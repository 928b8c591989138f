package workload

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/http"
	"time"

	catbird "catbird/clients/go"
	"catbird/conversation"
)

// Defaults and limits of [Config].
const (
	DefaultConversations = 100
	DefaultMembers       = 5
	DefaultMessageBytes  = 1024
	DefaultClosedClients = 16
	DefaultOpenClients   = 256
	DefaultTimeout       = 30 * time.Second
	DefaultVerifyTimeout = 2 * time.Minute

	MaxConversations = 100_000
	MaxMembers       = 1000
	MaxClients       = 10_000
	MaxRate          = 1_000_000 // operations per second
	MaxDuration      = 31 * 24 * time.Hour
	// MinMessageBytes leaves room for the identity of a message.
	MinMessageBytes = identityBytes + 1
	// MaxOperations limits Rate times Duration in an open loop.
	MaxOperations = 1_000_000_000
)

// Payload is the kind of bytes that messages and commits consist of.
type Payload string

const (
	// Random payloads have no MLS header: the service accepts concurrent commits one after
	// another.
	Random Payload = "random"
	// MLS payloads are recorded messages and commits with the group id and epoch replaced. Of
	// several commits for the same epoch only one succeeds, as in real groups; the others count
	// as conflicts.
	MLS Payload = "mls"
)

// Config configures an [Engine]. Zero values select the defaults. [New] validates it.
type Config struct {
	// BaseURLs are the nodes, or load balancers in front of them; requests go to them in turn. At
	// least one is required.
	BaseURLs []string
	// FollowOwner sends changes and getEpoch to the node that owns the conversation, as a load
	// balancer does with [catbird.HeaderOwner]. During the load, the engine reads the names and the
	// readiness of the nodes at BaseURLs every second.
	FollowOwner bool
	// Token returns the service tokens of the accounts. Required.
	Token catbird.TokenSource
	// ServiceTokens authenticates each request with a service token, without sessions.
	ServiceTokens bool
	// HTTP sends the requests. The default keeps an idle connection for each of the Clients.
	HTTP *http.Client
	// DIDs are the accounts to use. If empty, each conversation gets new accounts. Conversations
	// can grow only if there are more DIDs than Members.
	DIDs []string

	// Conversations are created for the run, with Members members each. Membership changes keep a
	// conversation between half and twice its initial size: if addMembers would exceed that range,
	// the engine calls leaveConvo, and vice versa.
	Conversations int
	Members       int

	// Chat makes the clients behave like a chat app. Conversations are protected. All accounts of DIDs,
	// which is required, register a device and subscribe to events. One message in 50 has a file. After
	// a message, its client waits until all other members have received it and have marked it as read,
	// each with a request of its own. Members fetch the list of members whenever it changes.
	//
	// If Mix has OpenApp, as [EverydayMix] does, most accounts are away instead. Those who are online write,
	// and mark messages as they arrive. The others fetch and mark them when they open the app. No client
	// waits for readers. Messages come in bursts, and half of the accounts keep a backup. Each app and each worker
	// has its own connections, unless HTTP has another transport than an [http.Transport].
	Chat bool
	// DeviceKeys lets those apps and workers start their sessions with their device's key. A server refuses that if
	// the account has a PDS, which has no record of the device.
	DeviceKeys bool
	// PushService, if set, is the URL under which those devices subscribe to Web Push: an endpoint adds a slash and
	// the DID. The service passes each request to [Engine.Push].
	PushService string
	// Subscription, if set, returns the connection over which an account sends its read marks, or nil. A mark
	// that fails there is repeated as a request. It is called concurrently.
	Subscription func(did string) *catbird.Events

	Mix     Mix // nil: DefaultMix, or ChatMix
	Payload Payload
	// MessageBytes is the size of Random messages and commits. It must be 0 for MLS, which uses
	// the recorded sizes.
	MessageBytes int

	// Choose, if set, replaces the random choice from Mix. It returns the next operation of a
	// client, and the index of its conversation in [Engine.Groups]. If op is "", the client skips
	// its turn. Choose is called concurrently for different clients.
	Choose func(client int) (op Op, convo int)

	// Uncoordinated clients do not track membership or each other's requests. They act for former
	// members, build on old epochs, omit idempotency keys and send the same change twice
	// concurrently. Use them to test races; many of their requests are refused.
	Uncoordinated bool

	// Clients limits the number of concurrent operations. The default is DefaultOpenClients if Rate
	// is set, and DefaultClosedClients otherwise.
	Clients int
	// Rate is the number of operations per second of an open loop, evenly spaced. An operation that
	// is due while all Clients are busy starts late, and its latency includes the delay. Zero
	// selects a closed loop, in which each client starts an operation when its previous one
	// completes.
	Rate float64
	// ThinkTime is the average pause of a client between two operations in a closed loop.
	ThinkTime time.Duration
	// Duration is how long the engine starts new operations. Required.
	Duration time.Duration
	// Seed determines the sequence of operations, their conversations and their clients.
	Seed uint64

	// Timeout limits an operation with all its retries, and AttemptTimeout limits each attempt.
	// Attempts is the maximum number of attempts of a request, all with the same idempotency key; 1
	// disables retries. AttemptTimeout and Attempts default to those of [catbird.Config].
	Timeout        time.Duration
	AttemptTimeout time.Duration
	Attempts       int
	// VerifyTimeout limits the verification.
	VerifyTimeout time.Duration

	// EventsFile, if set, is a file that is read for events during the run; see [FollowEvents].
	// Events from before the run are ignored.
	EventsFile string

	// Observe, if set, is called after every operation of the load, ObserveAttempt after every
	// attempt of a request, and Progress every second. The first two are called concurrently;
	// none may block.
	Observe        func(Operation)
	ObserveAttempt func(catbird.Observation)
	Progress       func(Progress)
	// ObserveDelivery, if set, is called concurrently with the time that a message of Chat took from its
	// sender to a reader. It must not block.
	ObserveDelivery func(time.Duration)
}

// ConfigError reports an invalid setting by its name in [Config].
type ConfigError struct {
	Field  string
	Reason string
}

// Error names the field and the reason.
func (e *ConfigError) Error() string { return "workload: " + e.Field + ": " + e.Reason }

func (c Config) withDefaults() (Config, error) {
	if c.Mix == nil && c.Chat {
		c.Mix = ChatMix()
	} else if c.Mix == nil {
		c.Mix = DefaultMix()
	}
	c.Conversations = cmp.Or(c.Conversations, DefaultConversations)
	c.Members = cmp.Or(c.Members, DefaultMembers)
	c.Payload = cmp.Or(c.Payload, Random)
	if c.Payload == Random && c.Mix[OpenApp] > 0 {
		c.MessageBytes = cmp.Or(c.MessageBytes, textBytes)
	} else if c.Payload == Random {
		c.MessageBytes = cmp.Or(c.MessageBytes, DefaultMessageBytes)
	}
	if c.Rate > 0 {
		c.Clients = cmp.Or(c.Clients, DefaultOpenClients)
	}
	c.Clients = cmp.Or(c.Clients, DefaultClosedClients)
	c.Timeout = cmp.Or(c.Timeout, DefaultTimeout)
	c.VerifyTimeout = cmp.Or(c.VerifyTimeout, DefaultVerifyTimeout)
	return c, c.validate()
}

func (c Config) validate() error {
	return errors.Join(
		c.validateLoop(),
		checkRange("Conversations", c.Conversations, 1, MaxConversations),
		checkRange("Members", c.Members, 1, MaxMembers),
		checkRange("Clients", c.Clients, 1, MaxClients),
		checkRange("Timeout", c.Timeout, time.Millisecond, time.Hour),
		checkRange("VerifyTimeout", c.VerifyTimeout, time.Millisecond, 24*time.Hour),
		c.validatePayload(),
		c.validateDIDs(),
		c.validateChat(),
	)
}

func (c Config) validateLoop() error {
	if err := c.Mix.validate(); err != nil {
		return &ConfigError{"Mix", err.Error()}
	}
	if c.Duration <= 0 || c.Duration > MaxDuration {
		return &ConfigError{"Duration", fmt.Sprintf("must be more than 0 and at most %v", MaxDuration)}
	}
	if math.IsNaN(c.Rate) || c.Rate < 0 || c.Rate > MaxRate {
		return &ConfigError{"Rate", fmt.Sprintf("must be from 0 to %d a second", MaxRate)}
	}
	if c.Rate*c.Duration.Seconds() > MaxOperations {
		return &ConfigError{"Rate", fmt.Sprintf("means more than %d operations in %v", MaxOperations, c.Duration)}
	}
	return nil
}

func (c Config) validatePayload() error {
	switch c.Payload {
	case Random:
		return checkRange("MessageBytes", c.MessageBytes, MinMessageBytes, conversation.MaxMessage)
	case MLS:
		if c.MessageBytes != 0 {
			return &ConfigError{"MessageBytes", "recorded messages have a fixed size"}
		}
		return nil
	default:
		return &ConfigError{"Payload", fmt.Sprintf("%q is neither %q nor %q", c.Payload, Random, MLS)}
	}
}

func (c Config) validateChat() error {
	switch {
	case !c.Chat && c.Mix[OpenApp] > 0:
		return &ConfigError{"Mix", "openApp needs a chat"}
	case !c.Chat:
		return nil
	case c.Payload != Random:
		return &ConfigError{"Payload", "a chat builds its own MLS messages"}
	case c.Uncoordinated:
		return &ConfigError{"Uncoordinated", "the clients of a chat are coordinated"}
	case len(c.DIDs) == 0:
		return &ConfigError{"DIDs", "a chat needs accounts"}
	}
	return checkRange("MessageBytes", c.MessageBytes, minChatMessageBytes, conversation.MaxMessage)
}

func (c Config) validateDIDs() error {
	if len(c.DIDs) > 0 && len(c.DIDs) < c.Members {
		return &ConfigError{"DIDs", fmt.Sprintf("%d are not enough for conversations of %d members", len(c.DIDs), c.Members)}
	}
	seen := make(map[string]bool, len(c.DIDs))
	for _, did := range c.DIDs {
		if seen[did] {
			return &ConfigError{"DIDs", did + " is repeated"}
		}
		seen[did] = true
	}
	return nil
}

func checkRange[T int | time.Duration](field string, v, low, high T) error {
	if v < low || v > high {
		return &ConfigError{field, fmt.Sprintf("must be from %v to %v", low, high)}
	}
	return nil
}
