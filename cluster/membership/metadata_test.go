package membership

import (
	"bytes"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"
	"unicode"

	"pgregory.net/rapid"
)

var printableASCII = &unicode.RangeTable{R16: []unicode.Range16{{Lo: '!', Hi: '~', Stride: 1}}, LatinOffset: 1}

var anyIncarnation = rapid.Custom(func(t *rapid.T) incarnation {
	text := func(label string, lo, hi int) string {
		return rapid.StringOfN(rapid.RuneFrom(nil, printableASCII), lo, hi, hi).Draw(t, label)
	}
	return incarnation{
		unconfirmed: rapid.Bool().Draw(t, "unconfirmed"),
		Member: Member{
			Name:            text("name", 1, maxName),
			Started:         incarnationStart(time.UnixMicro(rapid.Int64Range(0, 1<<52).Draw(t, "started"))),
			State:           rapid.SampledFrom(memberStates[:]).Draw(t, "state"),
			InternalAddress: text("host", 1, 200) + ":8081",
			ActorsEnabled:   rapid.Bool().Draw(t, "actors"),
			RolloutPercent:  rapid.IntRange(0, 100).Draw(t, "percent"),
			Version:         text("version", 0, maxVersion),
		},
	}
})

func TestMetadataRoundTrip(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		inc := anyIncarnation.Filter(func(inc incarnation) bool { return inc.check() == nil }).Draw(t, "incarnation")
		meta := inc.encode()
		if len(meta) > maxMetadata {
			t.Fatalf("%d bytes, want at most %v", len(meta), maxMetadata)
		}
		got, err := decodeIncarnation(meta)
		if err != nil || got != inc {
			t.Fatalf("decoded %+v, %v", got, err)
		}
		// a newer version may add fields
		meta = append(meta, 200, 3, 1, 2, 3)
		if len(meta) <= maxMetadata {
			if got, err = decodeIncarnation(meta); err != nil || got != inc {
				t.Fatalf("with an unknown field decoded %+v, %v", got, err)
			}
		}
	})
}

// Nodes of the last release read these bits.
func TestFlagsKeepTheirBits(t *testing.T) {
	t.Parallel()
	inc := incarnation{Member: Member{Name: "a", Started: time.Now(), State: Ready, ActorsEnabled: true}}
	if meta := inc.encode(); !bytes.Contains(meta, []byte{tagState, 1, byte(Ready), tagFlags, 1, 0b1000}) {
		t.Errorf("the flags have changed in the metadata %x", meta)
	}
}

func TestLongestMetadataFits(t *testing.T) {
	t.Parallel()
	inc := incarnation{Member: Member{
		Name: strings.Repeat("n", maxName), InternalAddress: strings.Repeat("h", maxAddress-5) + ":8081",
		Version: strings.Repeat("v", 200), Started: incarnationStart(time.Now()), State: Ready, RolloutPercent: 100,
	}}
	if err := inc.check(); err != nil {
		t.Fatal(err)
	}
	if n := len(inc.encode()); n > maxMetadata {
		t.Errorf("%d bytes, want at most %v", n, maxMetadata)
	}
}

func FuzzDecodeIncarnation(f *testing.F) {
	f.Add(incarnation{Member: Member{Name: "a", Started: time.Now(), State: Ready, InternalAddress: "h:1"}}.encode())
	f.Add([]byte{metadataMarker, tagStarted, 8, 255, 255, 255, 255, 255, 255, 255, 255, tagName, 1, 'a', tagState, 1, 9})
	f.Add([]byte{metadataMarker, tagName, 255})
	f.Fuzz(func(t *testing.T, meta []byte) {
		inc, err := decodeIncarnation(meta)
		if err != nil {
			return
		}
		if err := inc.check(); err != nil {
			t.Fatalf("decoded an invalid incarnation: %v", err)
		}
		inc.Version = inc.Version[:min(len(inc.Version), maxVersion)]
		restarted, err := decodeIncarnation(inc.encode())
		if err != nil || restarted != inc {
			t.Fatalf("%+v was decoded as %+v, %v", inc, restarted, err)
		}
	})
}

func TestDecodeIncarnationErrors(t *testing.T) {
	t.Parallel()
	good := incarnation{Member: Member{Name: "a", Started: time.Now(), State: Ready, InternalAddress: "h:1"}}
	modify := func(f func(*incarnation)) []byte { inc := good; f(&inc); return inc.encode() }
	for name, meta := range map[string][]byte{
		"empty":              nil,
		"another marker":     append([]byte{1}, good.encode()[1:]...),
		"too long":           append(good.encode(), bytes.Repeat([]byte{200, 0}, 300)...),
		"truncated":          good.encode()[:len(good.encode())-1],
		"no name":            modify(func(inc *incarnation) { inc.Name = "" }),
		"control in name":    modify(func(inc *incarnation) { inc.Name = "a\x1b[2J" }),
		"no start":           {metadataMarker, tagName, 1, 'a', tagState, 1, 2},
		"no state":           {metadataMarker, tagName, 1, 'a', tagStarted, 8, 0, 0, 1, 0, 0, 0, 0, 0},
		"short start":        {metadataMarker, tagStarted, 2, 0, 0},
		"empty state":        {metadataMarker, tagState, 0},
		"start in year 3000": modify(func(inc *incarnation) { inc.Started = time.Date(3000, 1, 1, 0, 0, 0, 0, time.UTC) }),
		"address":            modify(func(inc *incarnation) { inc.InternalAddress = "h:1/../x" }),
	} {
		if inc, err := decodeIncarnation(meta); err == nil {
			t.Errorf("%s: decoded %+v", name, inc)
		}
	}
	inc, err := decodeIncarnation(modify(func(inc *incarnation) { inc.State = 77; inc.RolloutPercent = 200 }))
	if err != nil || inc.State != Joining || inc.RolloutPercent != 100 {
		t.Errorf("a newer node's state: %+v, %v", inc, err)
	}
}

func TestSupersedes(t *testing.T) {
	t.Parallel()
	at := func(s int, unconfirmed bool) incarnation {
		return incarnation{Member: Member{Started: time.Unix(int64(s), 0)}, unconfirmed: unconfirmed}
	}
	for _, test := range []struct {
		a, b incarnation
		want bool
	}{
		{at(2, false), at(1, false), true},
		{at(1, false), at(2, true), true},
		{at(2, true), at(1, true), true},
		{at(1, false), at(1, false), true}, // by name
	} {
		if got := test.a.supersedes("y", test.b, "x"); got != test.want {
			t.Errorf("%+v supersedes %+v: %v", test.a, test.b, got)
		}
		if test.b.supersedes("x", test.a, "y") {
			t.Errorf("%+v and %+v supersede each other", test.a, test.b)
		}
	}
}

func TestSplitAddress(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		in, host string
		port     int
	}{
		{"h", "h", 7},
		{"h:9", "h", 9},
		{"10.0.0.1", "10.0.0.1", 7},
		{"10.0.0.1:9", "10.0.0.1", 9},
		{"fd00::1", "fd00::1", 7},
		{"[fd00::1]", "fd00::1", 7},
		{"[fd00::1]:9", "fd00::1", 9},
	} {
		host, port, err := splitAddress(test.in, 7)
		if err != nil || host != test.host || port != test.port {
			t.Errorf("%s: %s, %d, %v", test.in, host, port, err)
		}
	}
	for _, bad := range []string{"", ":9", "h:", "h:x", "h:0", "h:70000", "a:b:c", "[::1"} {
		if host, port, err := splitAddress(bad, 7); err == nil {
			t.Errorf("%q: %s, %d", bad, host, port)
		}
	}
}

func TestMostReachableAddress(t *testing.T) {
	t.Parallel()
	addrs := func(texts ...string) []net.Addr {
		var out []net.Addr
		for _, text := range texts {
			ip, network, err := net.ParseCIDR(text)
			if err != nil {
				t.Fatal(err)
			}
			out = append(out, &net.IPNet{IP: ip, Mask: network.Mask})
		}
		return out
	}
	for _, test := range []struct {
		addrs []net.Addr
		want  string
	}{
		{addrs("127.0.0.1/8", "::1/128", "8.8.8.8/24", "10.1.2.3/16", "fd00::5/64", "fe80::1/64"), "10.1.2.3"},
		{addrs("127.0.0.1/8", "8.8.8.8/24", "fd00::5/64"), "fd00::5"},
		{addrs("127.0.0.1/8", "2001:db8::1/64", "8.8.8.8/24"), "8.8.8.8"},
		{addrs("::1/128", "127.0.0.1/8"), "127.0.0.1"},
		{addrs("fe80::1/64"), ""},
	} {
		got, ok := mostReachable(test.addrs)
		if ok != (test.want != "") || ok && got.String() != test.want {
			t.Errorf("of %v: %v, %v", test.addrs, got, ok)
		}
	}
}

func TestLibraryLogLevels(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	logger := newLibraryLog(slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelInfo})))
	logger.Printf("[DEBUG] memberlist: not shown")
	logger.Printf("[INFO] memberlist: one")
	logger.Printf("[WARN] memberlist: two %d", 2)
	logger.Printf("[ERR] memberlist: three")
	logger.Printf("four")
	for _, want := range []string{"level=INFO msg=one", `level=WARN msg="two 2"`, "level=WARN msg=three", "level=WARN msg=four"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing in\n%s", want, out.String())
		}
	}
	if strings.Contains(out.String(), "not shown") {
		t.Errorf("debug is shown:\n%s", out.String())
	}
}
