package moderation

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"catbird/internal/mimi"
	"catbird/persistence"
)

// Evidence is one version of a reported message, as it is stored.
type Evidence struct {
	Convo string `json:"convoId"`
	Seq   int64  `json:"seq"`
	// SentAt is zero unless the log has a message by the report's sender at Seq.
	SentAt time.Time `json:"sentAt,omitzero"`
	// Unproven means that Content is only the reporter's claim. It may then be empty.
	Unproven bool `json:"unproven,omitempty"`
	// Untyped means that Content is text, and not a typed message.
	Untyped bool   `json:"untyped,omitempty"`
	Content []byte `json:"content,omitempty"`
}

// Decoded is what clients show of a message.
type Decoded struct {
	// Malformed is true if the content cannot be decoded. Clients show nothing of such a message.
	Malformed bool          `json:"malformed,omitempty"`
	Edit      bool          `json:"edit,omitempty"`
	Text      string        `json:"text"`
	Files     []mimi.File   `json:"files"`
	Custom    []mimi.Custom `json:"custom,omitempty"`
}

// Version is one version of a reported message with its decoded content.
type Version struct {
	Evidence
	Decoded
}

func (e Evidence) decode() Decoded {
	if e.Untyped || len(e.Content) == 0 {
		return Decoded{Text: strings.ToValidUTF8(string(e.Content), "\ufffd"), Files: []mimi.File{}}
	}
	c, ok := mimi.Decode(e.Content)
	return Decoded{Malformed: !ok, Edit: c.Edit, Text: c.Text, Files: append([]mimi.File{}, c.Files...), Custom: c.Custom}
}

// WithEvidence completes a report with the versions of its message, newest first. There must be at least
// one. Content only ever holds what is proved, because release 0.3 shows it as verified.
func WithEvidence(r persistence.Report, versions []Evidence) (persistence.Report, error) {
	first := versions[0]
	r.Convo, r.Seq, r.SentAt, r.Content = first.Convo, first.Seq, first.SentAt, []byte{}
	if first.SentAt.IsZero() {
		r.SentAt = time.Now()
	}
	for _, v := range versions {
		r.Unproven = r.Unproven || v.Unproven
		for _, f := range v.decode().Files {
			if _, id, ok := ParseFileURL(f.URL); ok {
				r.Uploads = append(r.Uploads, id)
			}
		}
	}
	if !first.Unproven {
		r.Content, versions = first.Content, versions[1:]
	}
	var err error
	if len(versions) > 0 {
		r.Versions, err = json.Marshal(versions)
	}
	return r, err
}

// versionsOf is the inverse of [WithEvidence].
func versionsOf(r persistence.Report) ([]Version, error) {
	var stored []Evidence
	if len(r.Versions) > 0 {
		if err := json.Unmarshal(r.Versions, &stored); err != nil {
			return nil, fmt.Errorf("decode the versions of report %s: %w", r.ID, err)
		}
	}
	if len(r.Content) > 0 || len(stored) == 0 {
		stored = slices.Insert(stored, 0, Evidence{Convo: r.Convo, Seq: r.Seq, SentAt: r.SentAt, Content: r.Content})
	}
	versions := make([]Version, len(stored))
	for i, e := range stored {
		versions[i] = Version{e, e.decode()}
	}
	return versions, nil
}

var fileURL = regexp.MustCompile(`^catbird:([!-~]{1,256})/([\w-]{1,128})$`)

// ParseFileURL returns the conversation and the upload that the URL of a file names.
func ParseFileURL(url string) (convo, upload string, ok bool) {
	place := fileURL.FindStringSubmatch(url)
	if place == nil {
		return "", "", false
	}
	return place[1], place[2], true
}
