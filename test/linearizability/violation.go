package linearizability

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

const ruleLinearizable = "the requests of a conversation are linearizable: an order of all requests, consistent with their times, " +
	"explains all responses"

// drawTimeout limits the search for the visualization. The history is small, because it has been
// reduced.
const drawTimeout = 30 * time.Second

// violation describes the violation in a reduced history, and writes the files if cfg.Dir is set.
func (s convoHistory) violation(cfg CheckConfig) (Violation, error) {
	v := Violation{Convo: s.convo.ID, Rule: ruleLinearizable, Ops: s.ops}
	m, calls, err := s.prepare(cfg.AnyMemberRemoves)
	if err != nil {
		return v, err
	}
	pm := m.porcupine(func() bool { return false })
	_, info := porcupine.CheckOperationsVerbose(pm, operations(calls), drawTimeout)
	v.Text = s.describeStart() + formatOps(s.ops) + m.describeLongestOrder(info)
	if cfg.Dir == "" {
		return v, nil
	}
	return v, v.save(cfg.Dir, s, func(w io.Writer) error { return porcupine.Visualize(pm, info, w) })
}

// describeStart describes the state at the start of a history.
func (s convoHistory) describeStart() string {
	return fmt.Sprintf("conversation %s of %s, created by %s, at epoch %d and seq %d\n"+
		"(epochs and sequence numbers are counted without the omitted operations)\n",
		s.convo.ID, strings.Join(s.convo.Members, " "), s.convo.Creator, s.convo.Epoch, len(s.convo.Rows))
}

func formatOps(ops []Op) string {
	var b strings.Builder
	for i := range ops {
		b.WriteString(ops[i].line())
		b.WriteByte('\n')
	}
	return b.String()
}

// describeLongestOrder describes the longest order that the search found.
func (m *model) describeLongestOrder(info porcupine.LinearizationInfo) string {
	var best []porcupine.Operation
	for _, partition := range info.PartialLinearizationsOperations() {
		for _, order := range partition {
			if len(order) > len(best) {
				best = order
			}
		}
	}
	s, ids := m.start, make([]string, len(best))
	for i, op := range best {
		c := op.Input.(*call)
		_, s = m.step(s, c)
		ids[i] = fmt.Sprintf("#%d", c.op.ID)
	}
	if len(ids) == 0 {
		ids = []string{"nothing"}
	}
	return fmt.Sprintf("the longest consistent order is %s; after it, with %s, no other operation is possible\n", strings.Join(ids, " "), m.describe(s))
}

// save writes the files and adds their names to v.
func (v *Violation) save(dir string, s convoHistory, draw func(io.Writer) error) error {
	base := filepath.Join(dir, fileName(s.convo.ID))
	for _, f := range []struct {
		ext   string
		write func(io.Writer) error
	}{
		{".txt", func(w io.Writer) error { _, err := io.WriteString(w, v.Rule+"\n\n"+v.Text); return err }},
		{".jsonl", func(w io.Writer) error { return Write(w, History{Convos: []Convo{s.convo}, Ops: s.ops}) }},
		{".html", draw},
	} {
		if err := writeFile(base+f.ext, f.write); err != nil {
			return fmt.Errorf("write a violation: %w", err)
		}
		v.Files = append(v.Files, base+f.ext)
	}
	return nil
}

func writeFile(path string, write func(io.Writer) error) (err error) {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	defer func() {
		if cerr := f.Close(); err == nil {
			err = cerr
		}
	}()
	return write(f)
}

// fileName returns the name of a conversation's files, without extension.
func fileName(convo string) string {
	plain := strings.Map(func(r rune) rune {
		if strings.ContainsRune("0123456789abcdefghijklmnopqrstuvwxyz-", r) {
			return r
		}
		return '_'
	}, convo)
	return "violation-" + plain[:min(len(plain), 64)]
}

// String returns a complete description.
func (v Violation) String() string {
	text := fmt.Sprintf("violated: %s\nconversation %s:\n%s", v.Rule, v.Convo, v.Text)
	if len(v.Files) > 0 {
		text += "see " + strings.Join(v.Files, " ") + "\n"
	}
	return text
}
