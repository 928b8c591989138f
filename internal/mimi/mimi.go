// Package mimi reads typed messages (draft-ietf-mimi-content-08) that members have reported. It
// extracts what the TypeScript client shows of a message, so an operator sees what the reporter saw.
package mimi

import (
	"crypto/hmac"
	"crypto/sha256"
	"regexp"
	"strings"

	"github.com/fxamacker/cbor/v2"
)

// Content is the readable part of a message.
type Content struct {
	// Edit reports whether the message replaces an earlier one.
	Edit   bool
	Text   string
	Files  []File
	Custom []Custom

	extensions map[any]any
}

// Custom is content of an app's own type, which that app shows in place of the text.
type Custom struct {
	Type string `json:"type"`
	// JSON is the value as it was sent. It may be malformed.
	JSON string `json:"json"`
}

// File is an external part. Size and SHA256 describe the encrypted bytes.
type File struct {
	URL         string `json:"url"`
	Name        string `json:"name"`
	Type        string `json:"type"`
	Size        uint64 `json:"size"`
	Description string `json:"description,omitempty"`
	Key         []byte `json:"key"`
	Nonce       []byte `json:"nonce"`
	SHA256      []byte `json:"sha256"`
}

const (
	senderExtension, roomExtension uint64 = 1, 2
	inline, external, multipart    uint64 = 1, 2, 3
)

// Tag returns the report tag of an encoded message: its HMAC-SHA256, keyed with its salt. Malformed
// content has a tag, too.
func Tag(encoded []byte) []byte {
	const saltStart, saltEnd = 2, 18
	mac := hmac.New(sha256.New, encoded[min(saltStart, len(encoded)):min(saltEnd, len(encoded))])
	mac.Write(encoded)
	return mac.Sum(nil)
}

// Decode returns the content of a message. ok is false if it is malformed. Decode accepts more than
// clients do, so that a sender cannot craft a message that members see and operators do not.
func Decode(encoded []byte) (c Content, ok bool) {
	const replaces, extensions, part = 1, 5, 6
	fields := split(encoded)
	if len(fields) != part+1 {
		return Content{}, false
	}
	c = readPart(fields[part], 1)
	c.Edit = len(field[[]byte](fields, replaces)) > 0
	c.extensions = map[any]any{}
	for key, value := range field[map[any]cbor.RawMessage](fields, extensions) {
		if key == senderExtension || key == roomExtension {
			c.extensions[key] = field[string]([]cbor.RawMessage{value}, 0)
		}
	}
	return c, true
}

// IsFrom reports whether the content names no other sender and no other conversation.
func (c Content) IsFrom(sender, convo string) bool {
	allows := func(key uint64, uri string) bool { return c.extensions[key] == nil || c.extensions[key] == uri }
	return allows(senderExtension, sender) && allows(roomExtension, "catbird:"+convo)
}

// split returns the elements of an array, or nil. It bounds the memory that hostile input needs.
func split(array []byte) (fields []cbor.RawMessage) {
	const maxElements = 1024
	var count []skipped
	if cbor.Unmarshal(array, &count) != nil || len(count) > maxElements || cbor.Unmarshal(array, &fields) != nil {
		return nil
	}
	return fields
}

// skipped is a value that takes no memory.
type skipped struct{}

// UnmarshalCBOR ignores the value.
func (*skipped) UnmarshalCBOR([]byte) error { return nil }

// field returns an element of an array, or the zero value if it is missing or has another type.
func field[T any](fields []cbor.RawMessage, i int) (v T) {
	if i < len(fields) {
		_ = cbor.Unmarshal(fields[i], &v)
	}
	return v
}

// number is like field for an integer. JavaScript also takes a float with an integral value for one.
func number(fields []cbor.RawMessage, i int) uint64 { return uint64(max(0, field[float64](fields, i))) }

// text is like field for bytes that should be UTF-8.
func text(fields []cbor.RawMessage, i int) string {
	return strings.ToValidUTF8(string(field[[]byte](fields, i)), "\ufffd")
}

var (
	textType   = regexp.MustCompile(`(?i)text/(plain|markdown)`)
	customType = regexp.MustCompile(`application/vnd\.(.+)\+json`)
)

func readPart(part []byte, level int) Content {
	const maxLevels, cardinality = 4, 2
	f := split(part)
	switch kind := number(f, cardinality); {
	case kind == inline && textType.MatchString(field[string](f, 3)):
		return Content{Text: text(f, 4)}
	case kind == inline && customType.MatchString(field[string](f, 3)):
		return Content{Custom: []Custom{{Type: customType.FindStringSubmatch(field[string](f, 3))[1], JSON: text(f, 4)}}}
	case kind == external:
		return Content{Files: []File{{
			Type: field[string](f, 3), URL: field[string](f, 4), Size: number(f, 6), Key: field[[]byte](f, 8), Nonce: field[[]byte](f, 9),
			SHA256: field[[]byte](f, 12), Description: field[string](f, 13), Name: field[string](f, 14),
		}}}
	case kind == multipart && level < maxLevels && len(f) > 4:
		return readParts(split(f[4]), level+1)
	default:
		return Content{}
	}
}

// readParts joins the parts of a multipart. It includes all alternatives, because clients differ in
// which one they show.
func readParts(parts []cbor.RawMessage, level int) (all Content) {
	const maxFiles, maxCustom = 1024, 1024
	var texts []string
	for _, part := range parts {
		c := readPart(part, level)
		if c.Text != "" {
			texts = append(texts, c.Text)
		}
		all.Files = append(all.Files, c.Files[:min(len(c.Files), maxFiles-len(all.Files))]...)
		all.Custom = append(all.Custom, c.Custom[:min(len(c.Custom), maxCustom-len(all.Custom))]...)
	}
	all.Text = strings.Join(texts, "\n")
	return all
}
