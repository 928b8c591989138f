package catbird

import (
	jsonv1 "encoding/json"
	"encoding/json/v2"
)

// decodeOptions accept what encoding/json accepts. Its way of reporting errors is off, because it
// needs a second pass over the input.
var decodeOptions = json.JoinOptions(jsonv1.DefaultOptionsV1(), jsonv1.ReportErrorsWithLegacySemantics(false))

// decodeJSON is a faster json.Unmarshal.
func decodeJSON(data []byte, v any) error { return json.Unmarshal(data, v, decodeOptions) }
