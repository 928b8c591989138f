package catbird

import (
	"errors"
	"net/http"
	"testing"

	"catbird/conversation"
)

// The proxy of a PDS passes on only the name and the message of an error.
func TestEpochMismatchWithoutFields(t *testing.T) {
	stripped := apiError(http.StatusConflict, conversation.EpochMismatch)
	a, _ := newTestCaller(t, nil, stripped, respondWith(http.StatusOK, `{"currentEpoch":7}`))
	var e *Error
	if err := leaveWithKey(t.Context(), a); !errors.As(err, &e) || e.CurrentEpoch != 7 || !e.More || OutcomeUnknown(err) {
		t.Errorf("got %#v, want the current epoch and More", err)
	}

	a, _ = newTestCaller(t, nil, stripped, apiError(http.StatusForbidden, conversation.NotMember))
	if err := leaveWithKey(t.Context(), a); NameOf(err) != conversation.EpochMismatch {
		t.Errorf("without the epoch: got %v", err)
	}

	a, _ = newTestCaller(t, nil, connectionLost, stripped)
	if err := leaveWithKey(t.Context(), a); !OutcomeUnknown(err) {
		t.Errorf("after a lost response: got %v, want an unknown outcome", err)
	}
}
