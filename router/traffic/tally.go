package traffic

import "strings"

// maxEntries limits the size of a tally.
const maxEntries = 2048

// tally counts the requests of the most frequent ids, with the algorithm of Misra and Gries. An id that has more than
// 1/maxEntries of the requests is always present.
type tally map[string]*entry

type entry struct {
	Counts     // since the entry was created
	weight int // the entry is removed when this reaches 0
}

// add counts a request for id. It takes constant time on average, because each decrement undoes an earlier increment.
func (t tally) add(id string, r Request) {
	if id == "" {
		return
	}
	e := t[id]
	if e == nil {
		if len(t) == maxEntries {
			t.decrementAll()
			return
		}
		e = &entry{}
		t[strings.Clone(id)] = e // id may be part of a large request
	}
	e.weight++
	e.add(r)
}

func (t tally) decrementAll() {
	for id, e := range t {
		if e.weight--; e.weight == 0 {
			delete(t, id)
		}
	}
}
