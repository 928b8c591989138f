package push

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"catbird/conversation"
)

const (
	// maxServices bounds a Health, because users choose the hosts of their push services.
	maxServices = 64
	// maxAnswers bounds the devices whose last push a Health remembers.
	maxAnswers = 1 << 15
	// healthWindow is longer than the time between two daily checks.
	healthWindow = 36 * time.Hour
)

// ServiceHealth describes the latest requests to one push service.
type ServiceHealth struct {
	Service string `json:"service"`
	// Failures counts the requests since the last one that succeeded.
	Failures int `json:"failures"`
	// Widespread is false if all of them were for the same account, whose subscription may be at fault.
	Widespread bool      `json:"widespread"`
	Error      string    `json:"error,omitempty"`
	LastAt     time.Time `json:"lastAt"`

	account string
}

// Health remembers how the requests to each push service have ended. The zero value is ready for concurrent use.
type Health struct {
	mu       sync.Mutex
	services []ServiceHealth                   // the most recently used one is last
	answers  *simplelru.LRU[[2]string, Answer] // by DID and device
}

// Record notes the result of a request. account is "" if the request was not for a single one.
func (h *Health) Record(service, account string, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	now := time.Now()
	s := ServiceHealth{Service: service, LastAt: now, account: account}
	var before ServiceHealth
	if i := slices.IndexFunc(h.services, func(s ServiceHealth) bool { return s.Service == service }); i >= 0 {
		if now.Sub(h.services[i].LastAt) < healthWindow {
			before = h.services[i]
		}
		h.services = slices.Delete(h.services, i, i+1)
	} else if len(h.services) == maxServices {
		h.services = slices.Delete(h.services, 0, 1)
	}
	if err != nil {
		s.Failures, s.Error = before.Failures+1, err.Error()
		s.Widespread = account == "" || before.Widespread || before.Failures > 0 && before.account != account
	}
	h.services = append(h.services, s)
}

// Services returns those that were used in the last 36 hours, sorted by name.
func (h *Health) Services() []ServiceHealth {
	h.mu.Lock()
	defer h.mu.Unlock()
	recent := slices.DeleteFunc(append([]ServiceHealth{}, h.services...), func(s ServiceHealth) bool { return time.Since(s.LastAt) >= healthWindow })
	slices.SortFunc(recent, func(a, b ServiceHealth) int { return cmp.Compare(a.Service, b.Service) })
	return recent
}

// Answer is how a push service has responded to a push to one device.
type Answer struct {
	DID    string    `json:"did"`
	Device string    `json:"device"`
	At     time.Time `json:"at"`
	// Outcome is a label of web_push_requests_total, such as sent or refused.
	Outcome string `json:"outcome"`
	Error   string `json:"error,omitempty"`
}

// RecordAnswer replaces the last answer for a device.
func (h *Health) RecordAnswer(a Answer) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.answers == nil {
		h.answers, _ = simplelru.NewLRU[[2]string, Answer](maxAnswers, nil) // the size is valid
	}
	h.answers.Add([2]string{a.DID, a.Device}, a)
}

// Answers returns the last answer for each device of an account, as far as h remembers it.
func (h *Health) Answers(account string) []Answer {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.answers == nil {
		return nil
	}
	return slices.DeleteFunc(h.answers.Values(), func(a Answer) bool { return conversation.Account(a.DID) != account })
}
