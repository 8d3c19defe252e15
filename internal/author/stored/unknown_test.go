package stored

import (
	"encoding/json"
	"reflect"
	"testing"
	"time"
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
)

func (ownEncoding) MarshalJSON() ([]byte, error) { return []byte(`{"own":1}`), nil }

func TestKeepUnknown(t *testing.T) {
	for name, tt := range map[string]struct {
		value     any
		old, want string
	}{
		"an absent key":    {item{Price: 1}, ``, `{"price":1}`},
		"an added field":   {item{Price: 2}, `{"tax": {"a": [1e400]}, "price":1}`, `{"price":2,"tax":{"a": [1e400]}}`},
		"a pointer":        {&item{Price: 2}, `{"tax":1}`, `{"price":2,"tax":1}`},
		"an empty object":  {item{}, `{"price":1,"a":null,"b\"":2}`, `{"a":null,"b\"":2}`},
		"another case":     {item{}, `{"PRICE":1,"pr\u0069ce":1}`, `{}`},
		"embedded structs": {profile{}, `{"from":"a","item":{"price":1},"price":1}`, `{"From":"","price":1}`},
		"an invalid tag":   {profile{}, `{"Quoted":1}`, `{"From":""}`},
		"an ignored field": {profile{Secret: "b"}, `{"Secret":"a"}`, `{"From":"","Secret":"a"}`},
		"a nested field":   {profile{item: item{Price: 1}}, `{"item":{"tax":1}}`, `{"From":"","item":{"price":1}}`},
		"a nil pointer":    {(*item)(nil), `{"tax":1}`, `null`},
		"null":             {item{}, `null`, `{}`},
		"a map":            {map[string]int{"a": 1}, `{"a":1,"deleted":2}`, `{"a":1}`},
		"an own encoding":  {ownEncoding{}, `{"tax":1}`, `{"own":1}`},
		"an embedded one":  {struct{ ownEncoding }{}, `{"tax":1}`, `{"own":1}`},
		"a time":           {time.Time{}, `{"tax":1}`, `"0001-01-01T00:00:00Z"`},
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
