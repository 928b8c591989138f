package workload

import (
	"context"
	"errors"
	"fmt"

	catbird "catbird/clients/go"
	"catbird/conversation"
)

// forgeReport files no valid report, because that would be work for the operator.
func (s *script) forgeReport(ctx context.Context) error {
	_, err := s.bob.ReportMessage(ctx, catbird.ReportMessage{ConvoID: s.id, Seq: s.first.seq, Content: []byte("never said")})
	switch {
	case errors.Is(err, errMissingToken): // older token files lack it
		return fmt.Errorf("%w: %w", errOptional, err)
	case err == nil:
		return errors.New("the report was accepted")
	case catbird.NameOf(err) == conversation.InvalidReport:
		return nil
	}
	return err
}
