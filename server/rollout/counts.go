package rollout

import (
	"math"
	"time"
)

// The buckets of latencies grow by 15%, from 0.2 ms to 6.4 s. One of them ends exactly at maxP95.
const (
	bucketsPerDoubling = 5
	bucketOfMaxP95     = 40
	lastBucket         = 75
)

// position returns the place of a latency on the scale on which bucket i reaches from i-1 to i.
func position(ms float64) float64 { return bucketOfMaxP95 + bucketsPerDoubling*math.Log2(ms/maxP95) }

// counts describes some changes of conversations. A failed change also has a latency.
type counts struct {
	Errors  float64   `json:"errors,omitempty"`
	Buckets []float64 `json:"buckets,omitempty"`
}

func (c *counts) observe(took time.Duration, failed bool) {
	i := int(min(max(math.Ceil(position(took.Seconds()*1000)), 0), lastBucket))
	c.grow(i + 1)
	c.Buckets[i]++
	if failed {
		c.Errors++
	}
}

func (c *counts) grow(size int) {
	if size > len(c.Buckets) {
		c.Buckets = append(c.Buckets, make([]float64, size-len(c.Buckets))...)
	}
}

func (c *counts) add(other counts) {
	c.Errors += other.Errors
	c.grow(len(other.Buckets))
	for i, n := range other.Buckets {
		c.Buckets[i] += n
	}
}

func sum(all ...counts) (total counts) {
	for _, c := range all {
		total.add(c)
	}
	return total
}

func (c counts) total() (n float64) {
	for _, count := range c.Buckets {
		n += count
	}
	return n
}

// share returns which part of the changes n is, or 0 if there are none.
func (c counts) share(n float64) float64 { return n / max(c.total(), 1) }

func (c counts) failed() float64 { return c.Errors }

// slowerThan counts the changes in the buckets that lie wholly above a latency.
func (c counts) slowerThan(ms float64) float64 {
	return counts{Buckets: c.Buckets[min(int(math.Ceil(position(ms)))+1, len(c.Buckets)):]}.total()
}

// p95 returns milliseconds, or 0 if there are no changes.
func (c counts) p95() float64 {
	rank := .95 * c.total()
	for i, n := range c.Buckets {
		if n > 0 && rank <= n {
			return maxP95 * math.Exp2((float64(i-1)+rank/n-bucketOfMaxP95)/bucketsPerDoubling)
		}
		rank -= n
	}
	return 0
}

// paths has the changes of both paths in the same time.
type paths struct {
	// Groups divide the actors' changes by a hash of the conversation.
	Groups [4]counts `json:"groups"`
	Direct counts    `json:"direct"`
}

func (p *paths) actors() counts { return sum(p.Groups[:]...) }

func (p *paths) add(other paths) {
	for i := range p.Groups {
		p.Groups[i].add(other.Groups[i])
	}
	p.Direct.add(other.Direct)
}
