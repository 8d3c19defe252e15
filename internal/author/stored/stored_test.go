package stored

import (
	"encoding/json"
	"encoding/json/jsontext"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

type (
	sender struct{ From string }
	item   struct {
		Price int `json:"price,omitempty"`
	}
	payment struct {
		sender
		Amount int
		Items  []item
		ByName map[string]*item
		At     time.Time
		Any    any
		Cached int `json:"-"`
	}
)

const (
	others = `"Items":null,"ByName":null,"At":"2030-01-01T00:00:00Z","Any":{"x":[1]}`
	rest   = `"From":"a",` + others
)

var cases = []struct{ name, raw, want string }{
	{"the same", `{"Amount":7,` + rest + `}`, ""},
	{"fields were added", `{"amount":7}`, ""},
	{"a field was removed", `{"Amount":7,"Note":"secret",` + rest + `}`, ""},
	{"nothing is lost", `{"Coins":0,"Note":null}`, ""},
	{"null", `null`, ""},
	{"renamed", `{"Coins":7,` + rest + `}`, `"Coins" and lacks "Amount"`},
	{"renamed in an embedded struct", `{"Sender":"secret","Amount":1,` + others + `}`,
		`"Sender" and lacks "From"`},
	{"renamed in a list", `{"Items":[{"price":1},{"cost":2}]}`, `"cost" and lacks "price"`},
	{"renamed in a map", `{"ByName":{"secret":{"cost":2}}}`, `"cost"`},
	{"a field of another type", `{"Amount":"secret"}`, "field Amount is not of type int"},
	{"in a list", `{"items":[{},{"price":"secret"}]}`, "field Items.price is not of type int"},
	{"in a map", `{"ByName":{"secret.a/b":{"price":"secret"}}}`, "field ByName.price is not of type int"},
	{"a map's value", `{"ByName":{"secret":5}}`, "field ByName is not of type stored.item"},
	{"another type", `"secret"`, "can't decode the value as stored.payment"},
	{"a bad time", `{"At":"secret"}`, "can't decode the value as stored.payment"},
	{"nothing", ``, "can't decode the value as stored.payment"},
}

func TestShadowedField(t *testing.T) {
	t.Parallel()
	type shadowing struct {
		sender
		From item
	}
	if v, err := Decode[shadowing]([]byte(`{"From":{"price":7},"Removed":1}`)); err != nil || v.From.Price != 7 {
		t.Errorf("%+v, %v", v, err)
	}
}

func errorOf[T any](raw string) string {
	if _, err := Decode[T]([]byte(raw)); err != nil {
		return err.Error()
	}
	return ""
}

func TestDecodeKnowsTheFieldsThatTheDecoderFills(t *testing.T) {
	t.Parallel()
	type (
		wallet struct {
			Item *item `json:",embed"`
		}
		shelf struct {
			Name  string
			Items map[string]item `json:",embed"`
		}
		open struct {
			Item, Other item
			Rest        jsontext.Value `json:",embed"`
		}
		chain struct {
			*chain //nolint:unused // the search for fields has to end although a struct embeds itself
			Next   *chain
			Kept   streamed
		}
	)
	for name, tt := range map[string]struct{ got, want string }{
		"removed beside an embed":   {errorOf[wallet](`{"price":1,"note":2}`), ""},
		"renamed in an embed":       {errorOf[wallet](`{"cost":1}`), `"cost" and lacks "price"`},
		"wrong in an embed":         {errorOf[wallet](`{"price":"secret"}`), "field price is not"},
		"removed in a map's item":   {errorOf[shelf](`{"secret":{"price":1,"note":2}}`), ""},
		"renamed in a map's item":   {errorOf[shelf](`{"Name":"","secret":{"cost":1}}`), `"cost" and lacks "price"`},
		"wrong in a map's item":     {errorOf[shelf](`{"secret":{"price":"secret"}}`), "field price is not"},
		"kept in an embedded value": {errorOf[open](`{"Item":{"price":1,"note":2},"secret":3}`), ""},
		"removed beside an emoji":   {errorOf[reactions](`{"⭐":1,"note":2}`), ""},
		"renamed to an emoji":       {errorOf[reactions](`{"Stars":1}`), `"Stars" and lacks "⭐"`},
		"wrong under an emoji":      {errorOf[reactions](`{"⭐":"secret"}`), "field ⭐ is not"},
		"an own encoding":           {errorOf[chain](`{"Next":null,"Kept":{"coins":1}}`), ""},
		"renamed in a chain":        {errorOf[chain](`{"Next":{"Last":1,"Kept":{}}}`), `"Last" and lacks "Next"`},
	} {
		if (tt.got == "") != (tt.want == "") || !strings.Contains(tt.got, tt.want) || strings.Contains(tt.got, "secret") {
			t.Errorf("%s: got %q, want %q and no value", name, tt.got, tt.want)
		}
	}
}

// A value has no renamed field if it has all that its type writes, even beside a field that was removed.
func TestDecodeAcceptsARemovedFieldOfAnyType(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		of := drawStruct(t, 0)
		var object map[string]any
		if err := json.Unmarshal(drawJSON(t, of, 1), &object); err != nil {
			t.Fatal(err)
		}
		object["removed"] = 1
		if lost, unset := renamed(object, of); lost != "" {
			t.Fatalf("%v: %v has %q and lacks %q", of, object, lost, unset)
		}
	})
}

func TestDecode(t *testing.T) {
	t.Parallel()
	for _, c := range cases {
		v, err := Decode[payment]([]byte(c.raw))
		switch {
		case (err == nil) != (c.want == ""):
			t.Errorf("%s: %v, want %q", c.name, err, c.want)
		case err != nil && (!strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "secret")):
			t.Errorf("%s: %v, want %q and no value", c.name, err, c.want)
		case err == nil && strings.Contains(c.raw, `mount":7`) && v.Amount != 7:
			t.Errorf("%s: %+v", c.name, v)
		}
	}
}
