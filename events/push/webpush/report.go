package webpush

import (
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"catbird/events/push"
)

// reporter shows the operator how each push service responds.
type reporter struct {
	health    *push.Health // may be nil
	logger    *slog.Logger
	responses *prometheus.CounterVec
	// One kind of failure must not keep another out of the log.
	lines map[response]*rate.Sometimes
}

type response struct {
	service service
	outcome outcome
}

func newReporter(cfg Config) *reporter {
	r := &reporter{health: cfg.Health, logger: cfg.Logger, lines: map[response]*rate.Sometimes{}}
	r.responses = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "web_push_attempts_total", Help: "Attempts to send a push, by the vendor of the push service. The outcomes are those of web_push_requests_total.",
	}, []string{"vendor", "outcome"})
	for _, s := range services {
		for _, o := range []outcome{sent, gone, failed, refused, forbidden} {
			r.responses.WithLabelValues(string(s), string(o))
			r.lines[response{s, o}] = &rate.Sometimes{Interval: time.Minute}
		}
	}
	return r
}

// report records the result of one request for a device of account.
func (r *reporter) report(host, account, device string, res result) {
	answer := push.Answer{DID: account, Device: device, At: time.Now().UTC(), Outcome: string(res.outcome)}
	if res.err != nil {
		answer.Error = strings.TrimSuffix(res.err.Error()+": "+res.reason, ": ")
	}
	if r.health != nil {
		r.health.RecordAnswer(answer)
	}
	vendor := serviceOf(host)
	r.responses.WithLabelValues(string(vendor), string(res.outcome)).Inc()
	if r.health != nil && res.outcome != gone {
		err := res.err
		if res.reason != "" && vendor != other { // alerts quote it, and any user can choose another service's words
			err = fmt.Errorf("%w: %s", err, res.reason)
		}
		r.health.Record(host, account, err)
	}
	if res.outcome == sent {
		return
	}
	r.lines[response{vendor, res.outcome}].Do(func() {
		if res.outcome == gone {
			r.logger.Info("web push subscription ended", "host", host, "error", res.err, "reason", res.reason)
		} else {
			r.logger.Warn("web push not delivered", "host", host, "outcome", res.outcome, "error", res.err, "reason", res.reason)
		}
	})
}
