package conversation

import "crypto/sha256"

// fieldReportTag is the type of the report tag among the fields of the authenticated data.
const fieldReportTag = 8

// ReportTag returns the report tag of an MLS PrivateMessage, or nil if it has none. The tag is an
// HMAC of the plaintext in field 8 of the authenticated data; docs/protocol.md specifies it. As
// for clients, only the first such field counts. The result shares memory with message.
//
// message may be the start of a message. complete is false if it ends within the authenticated data.
func ReportTag(message []byte) (tag []byte, complete bool) {
	if h, ok := ParseHeader(message); !ok || h.Content != ContentApplication || message[3] != wirePrivateMessage {
		return nil, true
	}
	const versionAndFormat, epochAndContent = 4, 9
	_, rest, _ := readVector(message[versionAndFormat:])         // the group id
	fields, _, complete := readAnyVector(rest[epochAndContent:]) // as clients of release 0.3 do
	for len(fields) >= 2 {
		end := min(2+int(fields[1]), len(fields))
		if fields[0] == fieldReportTag {
			if value := fields[2:end]; len(value) == sha256.Size {
				tag = value
			}
			break
		}
		fields = fields[end:]
	}
	return tag, complete
}
