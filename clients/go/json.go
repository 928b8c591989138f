package catbird

import (
	"github.com/go-json-experiment/json"
	jsonv1 "github.com/go-json-experiment/json/v1"
)

// decodeOptions accept what encoding/json accepts. Its way of reporting errors is off, because it
// needs a second pass over the input.
var decodeOptions = json.JoinOptions(jsonv1.DefaultOptionsV1(), jsonv1.ReportErrorsWithLegacySemantics(false))

// decodeJSON is a faster json.Unmarshal.
func decodeJSON(data []byte, v any) error { return json.Unmarshal(data, v, decodeOptions) }
