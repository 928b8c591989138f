package main

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"catbird/persistence"
	"catbird/router/admin"
)

// threeMembers is a cluster in which b is leaving and c does not respond.
func threeMembers() admin.ClusterView {
	return admin.ClusterView{
		Node: "a", Ring: admin.Ring{Partitions: 200, Version: 0xabc},
		Members: []admin.Member{
			{
				Name: "a", Address: "10.0.0.1:8081", State: "ready", ActorsEnabled: true, RolloutPercent: 50, Version: "v1", Partitions: 120,
				ActiveActors: new(7), RingVersion: new(uint64(0xabc)), Checks: &admin.Checks{Database: "healthy", Redis: "healthy", Cluster: "3 members"},
			},
			{
				Name: "b", Address: "10.0.0.2:8081", State: "leaving", Version: "v1",
				ActiveActors: new(2), RingVersion: new(uint64(0xdef)), Checks: &admin.Checks{Database: "healthy", Redis: "unreachable"},
			},
			{Name: "c", Address: "10.0.0.3:8081", State: "ready", ActorsEnabled: true, RolloutPercent: 100, Version: "v2", Partitions: 80},
		},
	}
}

func TestClusterTables(t *testing.T) {
	owner := &persistence.Owner{Node: "b", Session: "s", Fence: 3}
	for _, test := range []struct {
		name  string
		write func(w *bytes.Buffer) error
		want  string
	}{
		{"nodes", func(w *bytes.Buffer) error { return writeNodes(w, threeMembers()) }, `
NODE  STATE    HEALTH       FLAG     ACTORS  SUBSCRIPTIONS  PARTITIONS  RING   VERSION  ADDRESS
a *   ready    healthy      on 50%   7       -              120         same   v1       10.0.0.1:8081
b     leaving  no redis     off      2       -              0           other  v1       10.0.0.2:8081
c     ready    no response  on 100%  -       -              80          -      v2       10.0.0.3:8081
`},
		{"ring", func(w *bytes.Buffer) error { return writeRing(w, newRingView(threeMembers())) }, `
partitions  200
version     abc
agreed by   1 of 3 nodes

NODE  STATE    PARTITIONS  SHARE  OF MEAN  RING
a     ready    120         60.0%  1.20     abc
b     leaving  0           0.0%   0.00     def
c     ready    80          40.0%  0.80     -
`},
		{"empty ring", func(w *bytes.Buffer) error { return writeRing(w, newRingView(admin.ClusterView{})) }, `
partitions  0
version     0
agreed by   0 of 0 nodes

NODE  STATE  PARTITIONS  SHARE  OF MEAN  RING
`},
		{"owner", func(w *bytes.Buffer) error {
			return writeOwner(w, admin.Ownership{Convo: "ab", Partition: 5, ShouldOwn: "b", Lease: owner, Claim: owner})
		}, `
conversation  ab
partition     5
ring          b
lease         b, fence 3, session s
claim         b, fence 3, session s

b owns the conversation, as the ring assigns it.
`},
		{"owner without Redis", func(w *bytes.Buffer) error {
			return writeOwner(w, admin.Ownership{Convo: "ab", LeaseUnknown: true})
		}, `
conversation  ab
partition     0
ring          none
lease         unknown: Redis did not respond
claim         none

No node owns the conversation, and the ring is empty.
`},
		{"flags of all", func(w *bytes.Buffer) error {
			return writeNodeFlags(w, []nodeFlags{{"a", admin.Flags{ActorSystem: true, RolloutPercent: 5}}, {"b", admin.Flags{}}})
		}, `
NODE  ACTOR SYSTEM  ROLLOUT
a     on            5%
b     off           0%
`},
		{"control characters", func(w *bytes.Buffer) error {
			return writeNodes(w, admin.ClusterView{Members: []admin.Member{{Name: "a\x1b[2J\nb\u009b", State: "ready"}}})
		}, `
NODE      STATE  HEALTH       FLAG  ACTORS  SUBSCRIPTIONS  PARTITIONS  RING  VERSION  ADDRESS
a�[2J�b�  ready  no response  -     -       -              0           -     -        
`},
	} {
		t.Run(test.name, func(t *testing.T) {
			var out bytes.Buffer
			if err := test.write(&out); err != nil {
				t.Fatal(err)
			}
			if got := "\n" + out.String(); got != test.want {
				t.Errorf("wrote%s\nwant%s", got, test.want)
			}
		})
	}
}

func TestSummarizeOwner(t *testing.T) {
	b, other := &persistence.Owner{Node: "b", Session: "s"}, &persistence.Owner{Node: "b", Session: "older"}
	for _, test := range []struct {
		o    admin.Ownership
		want string
	}{
		{admin.Ownership{ShouldOwn: "a"}, "No node owns the conversation. The next request loads it on a."},
		{admin.Ownership{ShouldOwn: "a", Lease: b}, "No node owns the conversation. The next request loads it on a."},
		{admin.Ownership{ShouldOwn: "b", Claim: b}, "b owns the conversation, as the ring assigns it."},
		{admin.Ownership{ShouldOwn: "a", Claim: b, Lease: b}, "b owns the conversation, but the ring assigns it to a. Either it is being handed over, or actors are off on a."},
		{admin.Ownership{ShouldOwn: "b", Claim: b, Lease: other}, "b owns the conversation. The lease is outdated, so requests may need an extra hop."},
		{admin.Ownership{Claim: b}, "b owns the conversation. The ring is empty."},
	} {
		if got := summarizeOwner(test.o); got != test.want {
			t.Errorf("%+v: %q, want %q", test.o, got, test.want)
		}
	}
}

func TestFrame(t *testing.T) {
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	snap := snapshot{At: at, Seen: at, Base: "http://a:8081", View: threeMembers()}
	for _, test := range []struct {
		name          string
		width, height int
		err           error
		want          string
	}{
		{"all", 120, 30, nil, `
catbird  3 members: 2 ready, 1 leaving, 1 not responding
ring abc of 200 partitions, agreed by 1 of 3; 9 active actors

NODE  STATE    HEALTH       ACTORS  PARTITIONS                FLAG     VERSION  ADDRESS
a *   ready    healthy      7       120         ████████████  on 50%   v1       10.0.0.1:8081
b     leaving  no redis     2       0                         off      v1       10.0.0.2:8081
c     ready    no response  -       80          ████████      on 100%  v2       10.0.0.3:8081

from a at http://a:8081, 03:04:05    q: quit
`},
		{"narrow", 30, 30, nil, `
catbird  3 members: 2 ready, 1
ring abc of 200 partitions, ag

NODE  STATE    HEALTH       AC
a *   ready    healthy      7 
b     leaving  no redis     2 
c     ready    no response  - 

from a at http://a:8081, 03:04
`},
		{"too few lines: problems first", 70, 9, errors.New("gone"), `
catbird  3 members: 2 ready, 1 leaving, 1 not responding
ring abc of 200 partitions, agreed by 1 of 3; 9 active actors

NODE  STATE    HEALTH    ACTORS  PARTITIONS    FLAG  VERSION  ADDRESS
b     leaving  no redis  2       0             off   v1       10.0.0.2
… and 2 more

from a at http://a:8081, 03:04:05    q: quit
last response at 03:04:05; now: gone
`},
		{"tiny screen", 10, 2, nil, `
catbird  3
ring abc o
`},
	} {
		t.Run(test.name, func(t *testing.T) {
			snap := snap
			snap.Err = test.err
			if got := "\n" + strings.Join(snap.frame(test.width, test.height, false), "\n") + "\n"; got != test.want {
				t.Errorf("got%s\nwant%s", got, test.want)
			}
		})
	}
}

// A frame fits into a screen of any size, with and without colors.
func TestWatchShowsADeadNode(t *testing.T) {
	snap := snapshot{View: threeMembers()}
	snap.View.Absent = []admin.Member{{Name: "d", State: "gone"}}
	snap.View.Findings = []admin.Finding{{Kind: "died", Node: "d", Problem: true}}
	if frame := strings.Join(snap.frame(120, 30, false), "\n"); !strings.Contains(frame, ", 1 missing\n") || !strings.Contains(frame, "\nd     gone     died ") {
		t.Errorf("the frame lacks the dead node:\n%s", frame)
	}
	if line := snap.line(); !strings.HasSuffix(line, " d=gone/died/-/0") {
		t.Errorf("the line lacks the dead node: %s", line)
	}
}

func TestFrameFits(t *testing.T) {
	snap := snapshot{View: threeMembers(), Err: errors.New("gone")}
	for width := range 100 {
		for height := range 15 {
			plainLines, colored := snap.frame(width, height, false), snap.frame(width, height, true)
			if len(plainLines) > height || len(colored) != len(plainLines) {
				t.Fatalf("%d and %d lines on a screen of %d", len(plainLines), len(colored), height)
			}
			for i, line := range plainLines {
				if n := utf8.RuneCountInString(line); n > width || strings.Contains(line, "\x1b") {
					t.Fatalf("a line of %d characters on a screen of %d: %q", n, width, line)
				}
				if stripColors(colored[i]) != line {
					t.Fatalf("colored line = %q, want %q apart from the colors", colored[i], line)
				}
			}
		}
	}
}

// stripColors removes the colors.
func stripColors(s string) string {
	for {
		before, rest, ok := strings.Cut(s, "\x1b[")
		if !ok {
			return s
		}
		_, after, _ := strings.Cut(rest, "m")
		s = before + after
	}
}

func TestBar(t *testing.T) {
	for n, want := range map[int]string{0: "", 1: "▏", 48: "██████", 95: "███████████▉", 96: "████████████"} {
		if got := bar(n, 96); got != want {
			t.Errorf("%d of 96 is %q, want %q", n, got, want)
		}
	}
}
