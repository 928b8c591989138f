package transfer

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"time"
)

// checksum summarizes the rows of a table. It adds up their SHA-256 hashes, so it does not depend
// on their order, in which the two databases differ.
type checksum struct {
	rows int64
	sum  [sha256.Size / 8]uint64
}

// add includes a row from either database. A time or boolean counts as its integer in SQLite.
func (c *checksum) add(row []any) error {
	h := sha256.New()
	var header [9]byte
	write := func(kind byte, n int64, data []byte) {
		header[0] = kind
		binary.BigEndian.PutUint64(header[1:], uint64(n))
		h.Write(header[:])
		h.Write(data)
	}
	for _, value := range row {
		switch v := value.(type) {
		case nil:
			write('n', 0, nil)
		case string:
			write('s', int64(len(v)), []byte(v))
		case []byte:
			write('b', int64(len(v)), v)
		default:
			n, err := integerOf(v)
			if err != nil {
				return err
			}
			write('i', n, nil)
		}
	}
	hash := h.Sum(nil)
	for i := range c.sum {
		c.sum[i] += binary.BigEndian.Uint64(hash[8*i:])
	}
	c.rows++
	return nil
}

func integerOf(value any) (int64, error) {
	switch v := value.(type) {
	case int64:
		return v, nil
	case int32:
		return int64(v), nil
	case int16:
		return int64(v), nil
	case time.Time:
		return v.UnixMicro(), nil
	case bool:
		if v {
			return 1, nil
		}
		return 0, nil
	}
	return 0, fmt.Errorf("a value has the unsupported type %T", value)
}

// fingerprint identifies the content of a database by the checksums of its tables.
func fingerprint(sums []checksum) string {
	h := sha256.New()
	for _, c := range sums {
		fmt.Fprintln(h, c.rows, c.sum)
	}
	return fmt.Sprintf("%x", h.Sum(nil))
}
