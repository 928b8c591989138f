package xrpc

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type element struct {
	DID  string `json:"did" xrpc:"required"`
	Hash string `json:"hash"`
}

type sample struct {
	Text    string    `json:"text" xrpc:"required"`
	Number  int64     `json:"number"`
	Maybe   *int64    `json:"maybe"`
	Yes     bool      `json:"yes"`
	MaybeOK *bool     `json:"maybeOk"`
	Names   []string  `json:"names"`
	Object  Base64    `json:"object"`
	Blob    Bytes     `json:"blob"`
	When    *Time     `json:"when"`
	Entries []element `json:"entries"`
	Inner   *element  `json:"inner"`
}

var sampleDecoder = NewBodyDecoder[sample]()

func ptr[T any](v T) *T { return &v }

func TestDecodeBody(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		body string
		want sample
	}{
		"one field":               {`{"text":"a"}`, sample{Text: "a"}},
		"whitespace everywhere":   {" \r\n\t{ \"text\" :\n\"a\" , \"number\"\t: 7 } ", sample{Text: "a", Number: 7}},
		"escapes":                 {`{"text":"\"\\\/\b\f\n\r\té\ud83d\ude00"}`, sample{Text: "\"\\/\b\f\n\r\té😀"}},
		"escaped name":            {`{"\u0074ext":"a"}`, sample{Text: "a"}},
		"utf-8":                   {`{"text":"zażółć 😀"}`, sample{Text: "zażółć 😀"}},
		"null counts as missing":  {`{"text":"a","maybe":null,"names":null,"blob":null,"inner":null}`, sample{Text: "a"}},
		"unknown fields":          {`{"x":{"y":[1,-2.5e+3,true,null,{"z":"\u0000\ud800"}]},"text":"a","":[]}`, sample{Text: "a"}},
		"names match exactly":     {`{"text":"a","TEXT":"b","Number":1}`, sample{Text: "a"}},
		"numbers":                 {`{"text":"a","number":-9223372036854775808,"maybe":9223372036854775807}`, sample{Text: "a", Number: -1 << 63, Maybe: ptr[int64](1<<63 - 1)}},
		"zero values":             {`{"text":"a","maybe":0,"maybeOk":false}`, sample{Text: "a", Maybe: ptr[int64](0), MaybeOK: ptr(false)}},
		"true":                    {`{"text":"a","yes":true}`, sample{Text: "a", Yes: true}},
		"list":                    {`{"text":"a","names":["x","","y"]}`, sample{Text: "a", Names: []string{"x", "", "y"}}},
		"empty list":              {`{"text":"a","names":[ ]}`, sample{Text: "a"}},
		"objects":                 {`{"text":"a","entries":[{"did":"d","hash":"h"},{"did":"e","more":1}],"inner":{"did":"i"}}`, sample{Text: "a", Entries: []element{{"d", "h"}, {DID: "e"}}, Inner: &element{DID: "i"}}},
		"base64 escaped slash":    {`{"text":"a","object":"\/\/\/\/"}`, sample{Text: "a", Object: Base64{255, 255, 255}}},
		"base64 empty":            {`{"text":"a","object":""}`, sample{Text: "a", Object: Base64{}}},
		"bytes":                   {`{"text":"a","blob":{"$bytes":"AQI="}}`, sample{Text: "a", Blob: Bytes{1, 2}}},
		"bytes unpadded":          {`{"text":"a","blob":{"$bytes":"AQI"}}`, sample{Text: "a", Blob: Bytes{1, 2}}},
		"bytes as a string":       {`{"text":"a","blob":"AQI="}`, sample{Text: "a", Blob: Bytes{1, 2}}},
		"bytes with other fields": {`{"text":"a","blob":{"$type":"bytes","$bytes":"AQI="}}`, sample{Text: "a", Blob: Bytes{1, 2}}},
		"time":                    {`{"text":"a","when":"2026-01-02T03:04:05.678+01:00"}`, sample{Text: "a", When: &Time{time.Date(2026, 1, 2, 2, 4, 5, 678e6, time.UTC)}}},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			data := []byte(tt.body)
			var got sample
			if err := sampleDecoder.Decode(data, &got); err != nil {
				t.Fatal(err)
			}
			for i := range data {
				data[i] = 'x' // the result must not share memory with data
			}
			if !reflect.DeepEqual(got, tt.want) {
				t.Errorf("got %+v, want %+v", got, tt.want)
			}
		})
	}
}

func TestDecodeInvalidBody(t *testing.T) {
	t.Parallel()
	deep := strings.Repeat("[", 40) + strings.Repeat("]", 40)
	tests := map[string]struct{ body, want string }{
		"empty":                         {``, "body: is not valid JSON"},
		"a list":                        {`[]`, "body: must be an object"},
		"null":                          {`null`, "body: must be an object"},
		"missing":                       {`{}`, "text: is required"},
		"null where required":           {`{"text":null}`, "text: is required"},
		"number for string":             {`{"text":1}`, "text: must be a string"},
		"object for string":             {`{"text":{"a":[1]}}`, "text: must be a string"},
		"string for number":             {`{"text":"a","number":"1"}`, "number: must be an integer"},
		"fraction":                      {`{"text":"a","number":1.0}`, "number: must be an integer"},
		"exponent":                      {`{"text":"a","number":1e3}`, "number: must be an integer"},
		"too large":                     {`{"text":"a","number":9223372036854775808}`, "number: must be a 64-bit integer"},
		"leading zero":                  {`{"text":"a","number":01}`, "body: is not valid JSON"},
		"bare minus":                    {`{"text":"a","number":-}`, "body: is not valid JSON"},
		"string for boolean":            {`{"text":"a","yes":"true"}`, "yes: must be true or false"},
		"misspelled boolean":            {`{"text":"a","yes":True}`, "body: is not valid JSON"},
		"duplicate":                     {`{"text":"a","text":"b"}`, "text: is given twice"},
		"null and duplicate":            {`{"text":null,"text":"b"}`, "text: is given twice"},
		"string for list":               {`{"text":"a","names":"x"}`, "names: must be a list"},
		"number in list":                {`{"text":"a","names":["x",2]}`, "names[1]: must be a string"},
		"missing in object":             {`{"text":"a","entries":[{"did":"d"},{"hash":"h"}]}`, "entries[1].did: is required"},
		"wrong type in object":          {`{"text":"a","inner":{"did":[]}}`, "inner.did: must be a string"},
		"string for object":             {`{"text":"a","inner":"x"}`, "inner: must be an object"},
		"not base64":                    {`{"text":"a","object":"a*b="}`, "object: must be valid base64"},
		"object for base64":             {`{"text":"a","object":{"$bytes":"AQI="}}`, "object: must be a base64 string"},
		"not base64 in bytes":           {`{"text":"a","blob":{"$bytes":"*"}}`, "blob.$bytes: must be valid base64"},
		"bytes without $bytes":          {`{"text":"a","blob":{}}`, "blob.$bytes: is required"},
		"number for bytes":              {`{"text":"a","blob":5}`, `blob: must be {"$bytes": base64}`},
		"not a time":                    {`{"text":"a","when":"yesterday"}`, "when: must be an RFC 3339 time"},
		"number for time":               {`{"text":"a","when":5}`, "when: must be an RFC 3339 time"},
		"NUL":                           {`{"text":"a\u0000b"}`, "text: must not contain a NUL character"},
		"half a surrogate pair":         {`{"text":"\ud83d"}`, "text: must be valid Unicode"},
		"surrogates in wrong order":     {`{"text":"\ude00\ud83d"}`, "text: must be valid Unicode"},
		"not utf-8":                     {"{\"text\":\"\xff\"}", "text: must be valid Unicode"},
		"control character":             {"{\"text\":\"a\nb\"}", "body: is not valid JSON"},
		"newline in base64":             {"{\"text\":\"a\",\"object\":\"\n\"}", "body: is not valid JSON"},
		"control in a name":             {"{\"te\nxt\":\"a\"}", "body: is not valid JSON"},
		"unknown escape":                {`{"text":"\x41"}`, "body: is not valid JSON"},
		"escape cut off":                {`{"text":"\u00"}`, "body: is not valid JSON"},
		"unterminated string":           {`{"text":"a\"`, "body: is not valid JSON"},
		"unterminated object":           {`{"text":"a"`, "body: is not valid JSON"},
		"no colon":                      {`{"text" "a"}`, "body: is not valid JSON"},
		"trailing comma":                {`{"text":"a",}`, "body: is not valid JSON"},
		"comma missing":                 {`{"text":"a" "number":1}`, "body: is not valid JSON"},
		"trailing comma, unknown field": {`{"text":"a","x":[1,]}`, "body: is not valid JSON"},
		"mismatched brackets":           {`{"text":"a","x":[1}}`, "body: is not valid JSON"},
		"invalid number, unknown field": {`{"text":"a","x":1.}`, "body: is not valid JSON"},
		"nan":                           {`{"text":"a","x":NaN}`, "body: is not valid JSON"},
		"comment":                       {`{"text":"a"/**/}`, "body: is not valid JSON"},
		"byte order mark":               {"\ufeff" + `{"text":"a"}`, "body: is not valid JSON"},
		"two objects":                   {`{"text":"a"}{}`, "body: has more data after the JSON object"},
		"text after the object":         {`{"text":"a"};DROP TABLE members`, "body: has more data after the JSON object"},
		"deep nesting":                  {`{"text":"a","x":` + deep + `}`, "body: is nested too deeply"},
		"deep nesting in a known field": {`{"text":` + deep + `}`, "body: is nested too deeply"},
		"very deep, unterminated":       {strings.Repeat(`{"x":`, 1_000_000), "body: is nested too deeply"},
		"long list":                     {`{"text":"a","names":["x"` + strings.Repeat(`,"x"`, MaxListLength) + `]}`, "names: must have at most 1024 elements"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var got sample
			err := sampleDecoder.Decode([]byte(tt.body), &got)
			var e *FieldError
			if !errors.As(err, &e) || err.Error() != tt.want {
				t.Errorf("got %v, want %s", err, tt.want)
			}
		})
	}
}

func TestDecodeBase64(t *testing.T) {
	t.Parallel()
	long := bytes.Repeat([]byte{0xfb, 0xff, 0xbe, 1}, 1000)
	for name, tt := range map[string]struct {
		in   string
		want []byte
		ok   bool
	}{
		"standard":                      {base64.StdEncoding.EncodeToString(long), long, true},
		"standard unpadded":             {base64.RawStdEncoding.EncodeToString(long), long, true},
		"url-safe":                      {base64.URLEncoding.EncodeToString(long), long, true},
		"url-safe unpadded":             {base64.RawURLEncoding.EncodeToString(long), long, true},
		"empty":                         {"", []byte{}, true},
		"one of two padding characters": {"AQ=", nil, false},
		"too much padding":              {"AQI==", nil, false},
		"only padding":                  {"====", nil, false},
		"padding inside":                {"AQ==AQ==", nil, false},
		"mixed alphabets":               {"-_+/", nil, false},
		"one character":                 {"A", nil, false},
		"newline":                       {"AQ\nI=", nil, false},
		"newlines instead of data":      {"AQID\n\n\n\n", nil, false},
		"space":                         {"AQI =", nil, false},
		"invalid character":             {"AQ*I", nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got, ok := DecodeBase64([]byte(tt.in))
			if ok != tt.ok || !bytes.Equal(got, tt.want) {
				t.Errorf("got %d bytes, %v; want %d bytes, %v", len(got), ok, len(tt.want), tt.ok)
			}
		})
	}
}

func TestOutputEncoding(t *testing.T) {
	t.Parallel()
	at := time.Date(2026, 1, 2, 3, 4, 5, 999_999_999, time.FixedZone("x", 3600))
	for name, tt := range map[string]struct {
		v    any
		want string
	}{
		"bytes are padded":               {NewBytesObject([]byte{1}), `{"$bytes":"AQ=="}`},
		"nil bytes are an empty string":  {NewBytesObject(nil), `{"$bytes":""}`},
		"base64 is padded":               {Base64{255, 255, 254, 1}, `"///+AQ=="`},
		"times are UTC to the ms":        {Time{at}, `"2026-01-02T02:04:05.999Z"`},
		"times always have milliseconds": {Time{time.Unix(0, 0)}, `"1970-01-01T00:00:00.000Z"`},
		"a pointer to a time":            {&Time{time.Unix(0, 0)}, `"1970-01-01T00:00:00.000Z"`},
	} {
		got, err := json.Marshal(tt.v)
		if err != nil || string(got) != tt.want {
			t.Errorf("%s: got %s, %v; want %s", name, got, err, tt.want)
		}
	}
}

func TestUnsupportedTypesPanic(t *testing.T) {
	t.Parallel()
	for name, create := range map[string]func(){
		"not a struct": func() { NewBodyDecoder[string]() },
		"float": func() {
			NewBodyDecoder[struct {
				F float64 `json:"f"`
			}]()
		},
		"no name": func() { NewBodyDecoder[struct{ F string }]() },
		"bytes in query": func() {
			NewQueryDecoder[struct {
				F Bytes `json:"f"`
			}]()
		},
		"unsupported type in list": func() {
			NewBodyDecoder[struct {
				F []struct {
					G int8 `json:"g"`
				} `json:"f"`
			}]()
		},
	} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%s: no panic", name)
				}
			}()
			create()
		}()
	}
}

// FuzzBody compares the decoder with encoding/json: both must agree on what is valid JSON
// and on the decoded values.
func FuzzBody(f *testing.F) {
	for _, s := range []string{
		`{"text":"a","number":1,"maybe":-2,"yes":true,"names":["x"],"object":"AQI=","blob":{"$bytes":"AQ"},"when":"2026-01-02T03:04:05Z"}`,
		`{"text":"\ud83d\ude00\/","entries":[{"did":"d","hash":"h"}],"inner":{"did":"i"},"x":[1.5e-3,null,{}]}`,
		`{"text":"a","text":"b"}`, `{"text":"\u0000"}`, `{"text":1}`, `[]`, `{"x":[[[[]]]]}`, `{"blob":"-_-_"}`,
	} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var got sample
		err := sampleDecoder.Decode(bytes.Clone(data), &got)
		if err == nil && !json.Valid(data) {
			t.Fatalf("accepted invalid JSON: %q", data)
		}
		var e *FieldError
		if errors.As(err, &e) && *e == *errNotJSON && json.Valid(data) {
			t.Fatalf("rejected valid JSON as invalid: %q", data)
		}
		if err != nil {
			return
		}
		var fields map[string]json.RawMessage
		if err := json.Unmarshal(data, &fields); err != nil {
			t.Fatal(err)
		}
		equalToJSON(t, fields["text"], got.Text)
		equalToJSON(t, fields["number"], got.Number)
		if present(fields["maybe"]) {
			equalToJSON(t, fields["maybe"], *got.Maybe)
		}
		if len(got.Names) > 0 {
			equalToJSON(t, fields["names"], got.Names)
		}
	})
}

func present(raw json.RawMessage) bool { return raw != nil && string(raw) != "null" }

func equalToJSON[T any](t *testing.T, raw json.RawMessage, got T) {
	t.Helper()
	var want T
	if present(raw) {
		if err := json.Unmarshal(raw, &want); err != nil {
			t.Fatal(err)
		}
	}
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %v, encoding/json returns %v", got, want)
	}
}

func FuzzBase64(f *testing.F) {
	for _, s := range []string{"", "AQI=", "AQI", "-_8", "+/8=", "A===", "\n"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		b, ok := DecodeBase64([]byte(s))
		if !ok {
			return
		}
		again, ok := DecodeBase64([]byte(base64.StdEncoding.EncodeToString(b)))
		if !ok || !bytes.Equal(again, b) {
			t.Fatalf("%q decodes to %x, which does not survive encoding and decoding", s, b)
		}
		plain := strings.NewReplacer("-", "+", "_", "/").Replace(strings.TrimRight(s, "="))
		if want, err := base64.RawStdEncoding.DecodeString(plain); err != nil || !bytes.Equal(b, want) {
			t.Fatalf("%q decodes to %x, encoding/base64 returns %x, %v", s, b, want, err)
		}
	})
}
