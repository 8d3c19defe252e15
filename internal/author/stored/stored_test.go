package stored

import (
	"strings"
	"testing"
	"time"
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
