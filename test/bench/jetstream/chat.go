package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// The load of the benchmark chat.
const (
	members                 = 10
	accountsPerConversation = 2
	clients                 = 64
	messageBytes            = 1024
	timeout                 = 30 * time.Second
)

// conversation is a subject with a consumer for each member.
type conversation struct {
	subject
	senders [members]jetstream.JetStream
}

// message is a message that its readers have not all acknowledged.
type message struct {
	sender int
	sent   time.Time
	acks   chan error
}

// chatClients are the connections of all accounts.
type chatClients struct {
	inMemory bool
	convos   []conversation
	serial   atomic.Uint64
	pending  sync.Map // *message, by serial number

	mu     sync.Mutex
	delays []time.Duration // of the current round
}

// chatResult is printed as JSON. Delays are from sender to reader, in milliseconds.
type chatResult struct {
	Messages, Seconds, P50, P99 float64
	Failed                      int
	Error                       string // the first one
}

// chat creates the streams and the consumers. Each line of its input then names the seconds and the
// rate of a round. With inMemory, a restart of the server loses the consumers' positions, but no message.
func chat(ctx context.Context, url string, conversations int, inMemory bool) error {
	c := &chatClients{inMemory: inMemory, convos: make([]conversation, conversations)}
	conns := make([]jetstream.JetStream, accountsPerConversation*conversations)
	for i := range conns {
		conn, err := nats.Connect(url)
		if err != nil {
			return err
		}
		defer conn.Close()
		if conns[i], err = jetstream.New(conn, jetstream.WithDefaultTimeout(timeout)); err != nil {
			return err
		}
	}
	var next atomic.Int64
	errs := make([]error, 8)
	var wg sync.WaitGroup
	for worker := range errs {
		wg.Go(func() {
			for i := next.Add(1) - 1; i < int64(conversations) && errs[worker] == nil; i = next.Add(1) - 1 {
				errs[worker] = c.create(ctx, int(i), conns)
			}
		})
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	for {
		var seconds, rate float64
		if _, err := fmt.Scanln(&seconds, &rate); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if err := json.NewEncoder(os.Stdout).Encode(c.round(ctx, time.Duration(seconds*float64(time.Second)), rate)); err != nil {
			return err
		}
	}
}

// create gives a conversation a stream of its own, and each member a durable consumer.
func (c *chatClients) create(ctx context.Context, i int, conns []jetstream.JetStream) error {
	convo := &c.convos[i]
	convo.name = "convos." + strconv.Itoa(i)
	stream := "convo" + strconv.Itoa(i)
	if _, err := conns[0].CreateStream(ctx, jetstream.StreamConfig{Name: stream, Subjects: []string{convo.name}, Storage: jetstream.FileStorage}); err != nil {
		return err
	}
	for member := range members {
		js := conns[(i*members+member)%len(conns)]
		convo.senders[member] = js
		consumer, err := js.CreatePushConsumer(ctx, stream, jetstream.ConsumerConfig{
			Durable: "member" + strconv.Itoa(member), DeliverSubject: nats.NewInbox(), AckPolicy: jetstream.AckExplicitPolicy,
			MemoryStorage: c.inMemory,
		})
		if err != nil {
			return err
		}
		if _, err := consumer.Consume(func(m jetstream.Msg) { c.receive(ctx, member, m) }); err != nil {
			return err
		}
	}
	return nil
}

// receive acknowledges a message. Every member but the sender waits for the server's confirmation.
func (c *chatClients) receive(ctx context.Context, member int, received jetstream.Msg) {
	found, _ := c.pending.Load(binary.BigEndian.Uint64(received.Data()))
	m, ok := found.(*message)
	if !ok || m.sender == member {
		_ = received.Ack() // otherwise the message arrives again
		return
	}
	c.mu.Lock()
	c.delays = append(c.delays, time.Since(m.sent))
	c.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	select {
	case m.acks <- received.DoubleAck(ctx):
	default: // the message was delivered twice
	}
}

// send publishes a message, and waits until the other members have acknowledged it.
func (c *chatClients) send(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	convo, serial := &c.convos[rand.IntN(len(c.convos))], c.serial.Add(1)
	m := &message{sender: rand.IntN(members), sent: time.Now(), acks: make(chan error, members)}
	c.pending.Store(serial, m)
	defer c.pending.Delete(serial)
	body := make([]byte, messageBytes)
	binary.BigEndian.PutUint64(body, serial)
	_, err := convo.publish(ctx, convo.senders[m.sender], body)
	for i := 1; i < members && err == nil; i++ {
		select {
		case err = <-m.acks:
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	return err
}

// round sends messages for d. With a rate of 0, each client sends as fast as it can.
func (c *chatClients) round(ctx context.Context, d time.Duration, rate float64) (out chatResult) {
	var started atomic.Int64
	var wg sync.WaitGroup
	start := time.Now()
	for range clients {
		wg.Go(func() {
			for time.Since(start) < d && ctx.Err() == nil {
				if rate > 0 {
					due := time.Duration(float64(started.Add(1)-1) / rate * float64(time.Second))
					if due >= d {
						return
					}
					<-time.After(due - time.Since(start))
				}
				err := c.send(ctx)
				c.mu.Lock()
				if err == nil {
					out.Messages++
				} else if out.Failed++; out.Error == "" {
					out.Error = err.Error()
				}
				c.mu.Unlock()
			}
		})
	}
	wg.Wait()
	out.Seconds = time.Since(start).Seconds()
	c.mu.Lock()
	defer c.mu.Unlock()
	if n := len(c.delays); n > 0 {
		slices.Sort(c.delays)
		out.P50, out.P99 = c.delays[n/2].Seconds()*1e3, c.delays[n*99/100].Seconds()*1e3
	}
	c.delays = nil
	return out
}
