package catbird

import (
	"encoding/json"
	"reflect"
	"testing"
)

func TestDecodeJSONAcceptsWhatTheStandardLibraryAccepts(t *testing.T) {
	for _, text := range []string{
		`{"id":"a","seq":1,"createdAt":"2026-01-02T03:04:05.678Z","later":[{}]}`,
		`{"ID":"a","convo_id":"b"}`, `{"id":"a","id":"b"}`, `{"id":"\ud800"}`, "{\"id\":\"\xff\"}",
		`{"id":null,"ciphertext":null,"createdAt":null}`, `{"seq":"1"}`, `{"seq":1.5}`, `{} x`, `<html>`, ``,
	} {
		var got, want Message
		err, wantErr := decodeJSON([]byte(text), &got), json.Unmarshal([]byte(text), &want)
		if (err == nil) != (wantErr == nil) || (err == nil && !reflect.DeepEqual(got, want)) {
			t.Errorf("%s: got %+v, %v; want %+v, %v", text, got, err, want, wantErr)
		}
	}
}

func TestFormsOfBytes(t *testing.T) {
	for text, want := range map[string]Bytes{
		`{"$bytes":"/w=="}`: {255}, `{"$bytes":"/w"}`: {255}, `{"$bytes":"\/w=="}`: {255}, `{ "$bytes": "/w==" }`: {255},
		`{"$bytes":"/w==","$type":"bytes"}`: {255}, `{"$bytes":""}`: {}, `{"$bytes":"*"}`: nil, `{}`: nil, `"/w=="`: nil,
	} {
		var got Bytes
		if err := decodeJSON([]byte(text), &got); (err != nil) != (want == nil) || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %v, %v; want %v", text, got, err, want)
		}
	}
}
