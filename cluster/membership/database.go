package membership

import (
	"encoding/binary"
	"errors"
)

// Database is what a member announces about its database.
type Database struct {
	// ID is equal on nodes that use the same database. It is 0 for releases up to 0.3.
	ID        uint64
	Standing  Standing
	Connected bool // the member renews its session
}

// Standing is how much a member's choice of database counts; see package admission.
type Standing uint8

// The standings of a member.
const (
	Unproven    Standing = iota // has started recently
	Established                 // has served as a part of the cluster
	Refused                     // has used another database than the cluster
)

// SetDatabase publishes the node's database, as SetState does.
func (g *Gossip) SetDatabase(d Database) {
	g.updateSelf(func(i *incarnation) { i.Database = d })
}

// encode returns the ID in 8 bytes, big endian, and one byte each for Standing and Connected.
func (d Database) encode() []byte {
	var connected byte
	if d.Connected {
		connected = 1
	}
	return append(binary.BigEndian.AppendUint64(nil, d.ID), byte(d.Standing), connected)
}

func (d *Database) decode(b []byte) error {
	if len(b) < 10 {
		return errors.New("database is too short")
	}
	*d = Database{ID: binary.BigEndian.Uint64(b), Standing: Standing(b[8]), Connected: b[9] != 0}
	return nil
}
