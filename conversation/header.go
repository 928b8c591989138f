package conversation

import "encoding/binary"

// ContentType is the kind of an MLS message (RFC 9420 section 6).
type ContentType uint8

// The content types of RFC 9420 section 6.
const (
	ContentApplication ContentType = 1
	ContentProposal    ContentType = 2
	ContentCommit      ContentType = 3
)

// Header is the unencrypted header of an MLS message.
type Header struct {
	GroupID []byte // shares memory with the parsed bytes
	Epoch   uint64
	Content ContentType
}

const (
	mlsVersion10       = 0x0001
	wirePublicMessage  = 0x0001
	wirePrivateMessage = 0x0002
)

// ParseHeader reads the header of an MLSMessage with a PublicMessage or a PrivateMessage
// (RFC 9420 section 6). ok is false if b is malformed or any other kind of data. The server treats
// such bytes as opaque.
func ParseHeader(b []byte) (h Header, ok bool) {
	version, b, ok := readUint16(b)
	if !ok || version != mlsVersion10 {
		return Header{}, false
	}
	wire, b, ok := readUint16(b)
	if !ok || (wire != wirePublicMessage && wire != wirePrivateMessage) {
		return Header{}, false
	}
	h.GroupID, b, ok = readVector(b)
	if !ok || len(b) < 8 {
		return Header{}, false
	}
	h.Epoch, b = binary.BigEndian.Uint64(b), b[8:]
	if wire == wirePublicMessage {
		if b, ok = skipSender(b); !ok {
			return Header{}, false
		}
		if _, b, ok = readVector(b); !ok { // authenticated_data
			return Header{}, false
		}
	}
	if len(b) == 0 {
		return Header{}, false
	}
	h.Content = ContentType(b[0])
	if h.Content < ContentApplication || h.Content > ContentCommit {
		return Header{}, false
	}
	return h, true
}

// IsProposal reports whether b starts with the header of an MLS proposal.
func IsProposal(b []byte) bool {
	h, _ := ParseHeader(b)
	return h.Content == ContentProposal
}

// skipSender skips the sender of a PublicMessage (RFC 9420 section 6).
func skipSender(b []byte) (rest []byte, ok bool) {
	if len(b) == 0 {
		return nil, false
	}
	senderType, b := b[0], b[1:]
	switch senderType {
	case 1, 2: // member: leaf_index; external: sender_index
		if len(b) < 4 {
			return nil, false
		}
		return b[4:], true
	case 3, 4: // new_member_proposal, new_member_commit
		return b, true
	default:
		return nil, false
	}
}

func readUint16(b []byte) (v uint16, rest []byte, ok bool) {
	if len(b) < 2 {
		return 0, nil, false
	}
	return binary.BigEndian.Uint16(b), b[2:], true
}

// readVector reads a vector with a length prefix of variable size, which must be as short as
// possible (RFC 9420 section 2.1.2).
func readVector(b []byte) (v, rest []byte, ok bool) {
	v, rest, ok = readAnyVector(b)
	if size := len(b) - len(v) - len(rest); ok && size > 1 && len(v) < 1<<(8*size/2-2) { // a shorter prefix would suffice
		return nil, nil, false
	}
	return v, rest, ok
}

// readAnyVector is like readVector, but accepts a length prefix that is longer than necessary.
func readAnyVector(b []byte) (v, rest []byte, ok bool) {
	if len(b) == 0 {
		return nil, nil, false
	}
	size := 1 << (b[0] >> 6)
	if size == 8 || len(b) < size {
		return nil, nil, false
	}
	n := uint32(b[0] & 0x3f)
	for _, c := range b[1:size] {
		n = n<<8 | uint32(c)
	}
	b = b[size:]
	if uint64(n) > uint64(len(b)) {
		return nil, nil, false
	}
	return b[:n], b[n:], true
}

// isMLSWelcome reports whether b starts like an MLSMessage with a Welcome.
func isMLSWelcome(b []byte) bool { return len(b) > 4 && string(b[:4]) == "\x00\x01\x00\x03" }
