package router

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"
)

func TestEncodeEqualsTheStandardLibrary(t *testing.T) {
	t.Parallel()
	api, types := Describe(), []reflect.Type{reflect.TypeFor[errorBody](), reflect.TypeFor[mismatchBody]()}
	for _, m := range api.Methods {
		if m.Output != nil {
			types = append(types, m.Output)
		}
	}
	for _, e := range api.Events {
		types = append(types, e.Payload)
	}
	random := rand.New(rand.NewPCG(1, 2))
	for _, typ := range types {
		for range 100 {
			v := reflect.New(typ).Elem()
			fillRandomly(t, random, v)
			var got, want bytes.Buffer
			standard := json.NewEncoder(&want)
			standard.SetEscapeHTML(false)
			if err := standard.Encode(v.Interface()); err != nil {
				t.Fatal(err)
			}
			if err := encode(&got, v.Interface()); err != nil || got.String()+"\n" != want.String() {
				t.Fatalf("%s: got %s, %v; want %s", typ, &got, err, &want)
			}
		}
	}
}

// fillRandomly sets about three quarters of the values in v.
func fillRandomly(t *testing.T, random *rand.Rand, v reflect.Value) {
	switch kind := v.Kind(); {
	case random.IntN(4) == 0:
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(0, random.Int64())))
	case kind == reflect.Struct:
		for i := range v.NumField() {
			fillRandomly(t, random, v.Field(i))
		}
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillRandomly(t, random, v.Elem())
	case kind == reflect.Slice:
		n := random.IntN(4)
		if v.Type().Elem().Kind() == reflect.Uint8 {
			n = random.IntN(200)
		}
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		for i := range n {
			fillRandomly(t, random, v.Index(i))
		}
	case kind == reflect.String:
		const text = "plain text \"\\ <&> \n\x00\x7f é \u2028 \xff and more plain text"
		v.SetString(text[random.IntN(len(text)):])
	case kind == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(int64(random.Uint64()) >> random.IntN(64))
	case v.CanUint():
		v.SetUint(random.Uint64())
	default:
		t.Fatalf("cannot fill %s", v.Type())
	}
}
