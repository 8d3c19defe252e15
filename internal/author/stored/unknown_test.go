package stored

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"
)

type (
	profile struct {
		sender
		item   `json:"item,omitzero"`
		Name   string `json:"name,omitempty"`
		Secret string `json:"-"`
		Quoted int    `json:"it's,omitempty"` //nolint:staticcheck // the invalid name is the subject
	}
	ownEncoding struct{ Name string }
	streamed    struct{ coins int }
	inventory   struct {
		Wallet item           `json:",embed"`
		Items  map[string]int `json:",embed"`
	}
	reactions struct {
		Stars int `json:"⭐,omitempty"`
	}
)

func (s streamed) MarshalJSONTo(e *jsontext.Encoder) error {
	if s.coins == 0 {
		return e.WriteValue([]byte(`{}`))
	}
	return e.WriteValue(fmt.Appendf(nil, `{"coins":%d}`, s.coins))
}

func (ownEncoding) MarshalJSON() ([]byte, error) { return []byte(`{"own":1}`), nil }

func TestKeepUnknown(t *testing.T) {
	for name, tt := range map[string]struct {
		value     any
		old, want string
	}{
		"an absent key":     {item{Price: 1}, ``, `{"price":1}`},
		"an added field":    {item{Price: 2}, `{"tax": {"a": [1e400]}, "price":1}`, `{"price":2,"tax":{"a": [1e400]}}`},
		"a pointer":         {&item{Price: 2}, `{"tax":1}`, `{"price":2,"tax":1}`},
		"an empty object":   {item{}, `{"price":1,"a":null,"b\"":2}`, `{"a":null,"b\"":2}`},
		"another case":      {item{}, `{"PRICE":1,"pr\u0069ce":1}`, `{}`},
		"embedded structs":  {profile{}, `{"from":"a","item":{"price":1},"price":1}`, `{"From":"","price":1}`},
		"an invalid tag":    {profile{}, `{"it":1}`, `{"From":""}`},
		"an ignored field":  {profile{Secret: "b"}, `{"Secret":"a"}`, `{"From":"","Secret":"a"}`},
		"a nested field":    {profile{item: item{Price: 1}}, `{"item":{"tax":1}}`, `{"From":"","item":{"price":1}}`},
		"a nil pointer":     {(*item)(nil), `{"tax":1}`, `null`},
		"null":              {item{}, `null`, `{}`},
		"a map":             {map[string]int{"a": 1}, `{"a":1,"deleted":2}`, `{"a":1}`},
		"an own encoding":   {ownEncoding{}, `{"tax":1}`, `{"own":1}`},
		"an embedded one":   {struct{ ownEncoding }{}, `{"tax":1}`, `{"own":1}`},
		"a streamed one":    {streamed{}, `{"coins":1}`, `{}`},
		"embedded by a tag": {inventory{Wallet: item{Price: 2}}, `{"price":1,"sword":1}`, `{"price":2}`},
		"an emoji":          {reactions{}, `{"⭐":1,"tax":1}`, `{"tax":1}`},
		"a time":            {time.Time{}, `{"tax":1}`, `"0001-01-01T00:00:00Z"`},
	} {
		encoded, err := json.Marshal(tt.value)
		if err != nil {
			t.Fatal(err)
		}
		if got := KeepUnknown(reflect.TypeOf(tt.value), []byte(tt.old), encoded); string(got) != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

// drawStruct returns a struct of numbers, whose names and options are those that encoding/json treats specially.
func drawStruct(t *rapid.T, depth int) reflect.Type {
	var fields []reflect.StructField
	for i := range rapid.IntRange(1, 4).Draw(t, "fields") {
		name := rapid.SampledFrom([]string{"", "a", "A", "⭐", "it's", "a b", "a_b", "-", "é"}).Draw(t, "name")
		option := rapid.SampledFrom([]string{"", ",omitempty", ",omitzero", ",string"}).Draw(t, "option")
		field := reflect.StructField{Name: fmt.Sprint("F", i), Type: reflect.TypeFor[int]()}
		tag := name + option
		switch kind := rapid.IntRange(0, 5).Draw(t, "kind"); {
		case kind == 0 && depth < 2:
			field.Type = drawStruct(t, depth+1)
			tag = rapid.SampledFrom([]string{",embed", name}).Draw(t, "nesting")
		case kind == 1 && depth == 0 && i == 0:
			field.Type = reflect.TypeFor[map[string]int]()
			tag = ",embed"
		}
		field.Tag = reflect.StructTag(fmt.Sprintf("json:%q", tag))
		fields = append(fields, field)
	}
	return reflect.StructOf(fields)
}

// drawJSON encodes a value whose numbers are least or more.
func drawJSON(t *rapid.T, of reflect.Type, least int64) []byte {
	var fill func(reflect.Value)
	fill = func(v reflect.Value) {
		switch v.Kind() {
		case reflect.Struct:
			for _, field := range v.Fields() {
				fill(field)
			}
		case reflect.Map:
			items := rapid.MapOf(rapid.SampledFrom([]string{"sword", "shield"}), rapid.IntRange(0, 2))
			v.Set(reflect.ValueOf(items.Draw(t, "items")))
		default:
			v.SetInt(rapid.Int64Range(least, 2).Draw(t, "number"))
		}
	}
	value := reflect.New(of)
	fill(value.Elem())
	encoded, err := json.Marshal(value.Interface())
	if err != nil {
		t.Fatal(err)
	}
	return encoded
}

// An update stores what a Put of its result would, if the same type has written the old value.
func TestKeepUnknownAddsNothingThatTheTypeHasWritten(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		of := drawStruct(t, 0)
		old, put := drawJSON(t, of, 0), drawJSON(t, of, 0)
		if updated := KeepUnknown(of, old, bytes.Clone(put)); !bytes.Equal(updated, put) {
			t.Fatalf("%v: %s becomes %s, and not %s", of, old, updated, put)
		}
	})
}
