// Package xrpc decodes the inputs of API endpoints, JSON bodies and URL parameters, and
// defines how binary data, times and errors are written.
//
// A struct with tags defines an input. Decoders, error messages and the tests of the
// API documentation all use it:
//
//	type input struct {
//		ConvoID string `json:"convoId" xrpc:"required"`
//		Limit   *int64 `json:"limit"`
//	}
//
//	var decoder = xrpc.NewBodyDecoder[input]()
//	err := decoder.Decode(body, &in) // "convoId: is required"
//
// [BodyDecoder] is stricter than encoding/json, because inputs are stored and shown to
// other users. It matches field names exactly, and rejects duplicate fields, invalid
// Unicode, NUL characters (databases reject them), deep nesting and data after the
// body. Every error names the field. Unknown fields are ignored. Package jsontext checks
// the syntax.
package xrpc
