package membership

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"
)

// Gossip carries the metadata of each node: a marker byte, followed by fields. A field is
// a tag byte, a length byte and the value. Nodes skip unknown tags and
// ignore extra bytes of a value, so newer nodes may add both.
//
// The library's limit is 512 bytes. The longest metadata has 2 + 128 + 255 + 64 bytes of
// text and less than 50 other bytes.
const (
	metadataMarker = 0xCB

	tagName     = 1 // text
	tagStarted  = 2 // microseconds since 1970, 8 bytes, big endian
	tagState    = 3 // a State
	tagFlags    = 4 // bits, see below
	tagRollout  = 5 // percent
	tagInternal = 6 // text, host:port
	tagVersion  = 7 // text
	tagDatabase = 8 // a Database
	tagService  = 9 // 8 bytes, big endian

	flagUnconfirmed = 1 << 1
	flagActors      = 1 << 3 // release 0.7 also sets the bit below, and ignores it

	maxName     = 128
	maxAddress  = 255
	maxVersion  = 64
	maxMetadata = 512
)

// incarnation is one run of a node, as described by its metadata.
type incarnation struct {
	Member
	// unconfirmed is set until the node has verified that no other node uses its name.
	// Until then, it supersedes no other incarnation.
	unconfirmed bool
}

// incarnationStart returns t in the precision and location of metadata, so that times
// compare with ==.
func incarnationStart(t time.Time) time.Time { return time.UnixMicro(t.UnixMicro()).UTC() }

// encode returns the metadata of a valid incarnation. A version that is too long is
// truncated.
func (i incarnation) encode() []byte {
	b := make([]byte, 1, 128)
	b[0] = metadataMarker
	field := func(tag byte, v ...byte) { b = append(append(b, tag, byte(len(v))), v...) }
	var flags byte
	if i.ActorsEnabled {
		flags |= flagActors
	}
	if i.unconfirmed {
		flags |= flagUnconfirmed
	}
	field(tagName, []byte(i.Name)...)
	field(tagStarted, binary.BigEndian.AppendUint64(nil, uint64(i.Started.UnixMicro()))...)
	field(tagState, byte(i.State))
	field(tagFlags, flags)
	field(tagRollout, byte(i.RolloutPercent))
	field(tagInternal, []byte(i.InternalAddress)...)
	field(tagVersion, []byte(i.Version[:min(len(i.Version), maxVersion)])...)
	if i.Database != (Database{}) {
		field(tagDatabase, i.Database.encode()...)
	}
	if i.Service != 0 {
		field(tagService, binary.BigEndian.AppendUint64(nil, i.Service)...)
	}
	return b
}

// decodeIncarnation decodes metadata, which is not trusted. The result does not refer to
// metadata.
func decodeIncarnation(metadata []byte) (incarnation, error) {
	if len(metadata) == 0 || len(metadata) > maxMetadata || metadata[0] != metadataMarker {
		return incarnation{}, errors.New("not metadata of a Catbird node")
	}
	var i incarnation
	for rest := metadata[1:]; len(rest) > 0; {
		if len(rest) < 2 || len(rest) < 2+int(rest[1]) {
			return incarnation{}, errors.New("a field is truncated")
		}
		value := rest[2 : 2+int(rest[1])]
		if err := i.set(rest[0], value); err != nil {
			return incarnation{}, err
		}
		rest = rest[2+len(value):]
	}
	if i.Started.IsZero() || i.State == 0 {
		return incarnation{}, errors.New("start or state is missing")
	}
	return i, i.check()
}

func (i *incarnation) set(tag byte, v []byte) error {
	switch tag {
	case tagName:
		i.Name = string(v)
	case tagInternal:
		i.InternalAddress = string(v)
	case tagVersion:
		i.Version = string(v)
	case tagDatabase:
		return i.Database.decode(v)
	case tagService:
		if len(v) < 8 {
			return errors.New("service is too short")
		}
		i.Service = binary.BigEndian.Uint64(v)
	case tagStarted:
		if len(v) < 8 {
			return errors.New("start is too short")
		}
		i.Started = incarnationStart(time.UnixMicro(int64(binary.BigEndian.Uint64(v))))
	case tagState, tagFlags, tagRollout:
		if len(v) < 1 {
			return fmt.Errorf("field %d is empty", tag)
		}
		i.setByte(tag, v[0])
	}
	return nil
}

func (i *incarnation) setByte(tag, v byte) {
	switch tag {
	case tagState:
		i.State = State(v)
		if i.State != Ready && i.State != Leaving {
			i.State = Joining // also for states that a newer version may add
		}
	case tagFlags:
		i.ActorsEnabled, i.unconfirmed = v&flagActors != 0, v&flagUnconfirmed != 0
	case tagRollout:
		i.RolloutPercent = int(min(v, 100))
	}
}

// check rejects values that are not safe in keys, URLs, logs and metrics.
func (i incarnation) check() error {
	if err := checkName(i.Name); err != nil {
		return err
	}
	if i.InternalAddress != "" {
		if err := checkAddress(i.InternalAddress); err != nil {
			return err
		}
	}
	if year := i.Started.Year(); year < 1970 || year > 2200 {
		return errors.New("start is out of range")
	}
	if i.RolloutPercent < 0 || i.RolloutPercent > 100 {
		return fmt.Errorf("rollout percentage %d is not between 0 and 100", i.RolloutPercent)
	}
	if !isPrintable(i.Version) {
		return errors.New("version is not printable ASCII")
	}
	return nil
}

func checkName(name string) error {
	if name == "" || len(name) > maxName || !isPrintable(name) {
		return fmt.Errorf("node name must be 1 to %d characters of printable ASCII without spaces", maxName)
	}
	return nil
}

func checkAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil || host == "" || len(address) > maxAddress || !isPrintable(address) {
		return errors.New("internal address is not host:port")
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return errors.New("internal address has no valid port")
	}
	return nil
}

// isPrintable reports whether s is printable ASCII without spaces.
func isPrintable(s string) bool {
	for i := range len(s) {
		if s[i] <= ' ' || s[i] >= 0x7f {
			return false
		}
	}
	return true
}
