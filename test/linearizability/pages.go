package linearizability

const rulePages = "a row of the log never changes"

// checkPages checks that all pages show the same row for a sequence number. The model cannot check
// this, because it does not have all row ids.
func (s convoHistory) checkPages() []Violation {
	type observation struct {
		row Row
		op  int
	}
	seen := map[int64]observation{}
	for _, r := range s.convo.Rows {
		seen[r.Seq] = observation{r, -1}
	}
	for i := range s.ops {
		for _, r := range s.ops[i].Output.Rows {
			first, known := seen[r.Seq]
			if !known {
				seen[r.Seq] = observation{r, i}
				continue
			}
			if first.row == r {
				continue
			}
			var ops []Op
			if first.op >= 0 {
				ops = append(ops, s.ops[first.op].withOnlyRow(r.Seq))
			}
			ops = append(ops, s.ops[i].withOnlyRow(r.Seq))
			return []Violation{{Convo: s.convo.ID, Rule: rulePages, Ops: ops, Text: formatOps(ops)}}
		}
	}
	return nil
}

// withOnlyRow returns a read with only the row seq in its page.
func (op Op) withOnlyRow(seq int64) Op {
	var rows []Row
	for _, r := range op.Output.Rows {
		if r.Seq == seq {
			rows = append(rows, r)
		}
	}
	op.Output.Rows = rows
	return op
}
