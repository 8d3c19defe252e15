package packed

import (
	"crypto/rand"
	"strings"
	"testing"
)

const member = `{"avatar":"a_0123456789abcdef0123456789abcdef","banner":null,"deaf":false,"flags":2,"joined_at":"2021-03-04T05:06:07.123000+00:00","nick":"ad\"a","roles":["419430400000000257","419430400000000513"]}`

// TestTexts: what comes out is what went in, and members take a quarter to a half.
func TestTexts(t *testing.T) {
	for name, tt := range map[string]struct {
		text  string
		short bool
	}{
		"member":                   {member, true},
		"user":                     {`{"id":"209715200000004099","username":"ada","discriminator":"0","public_flags":4194432,"avatar":"0123456789abcdef0123456789abcdef"}`, true},
		"nothing":                  {"", false},
		"no JSON":                  {"\x01\x00{", false},
		"begins as a packed one":   {"\x00{}", false},
		"cut off":                  {`{"a":"b`, false},
		"cut off after an escape":  {`{"a":"b\`, false},
		"blanks":                   {"{ \"a\" : \"123456789012345678\" , \"b\" : \"123456789012345678\" }", true},
		"numbers":                  {`{"a":00012,"b":-5,"c":1.50,"d":1e9,"e":99999999999999999999,"f":18446744073709551615,"g":"01","h":""}`, true},
		"times":                    {`["1899-01-01T00:00:00.000000+00:00","3699-99-99T99:99:99.999999+00:00","2021-01-01T00:00:00+00:00","2021-01-01T00:00:00.000000+01:00"]`, false},
		"hashes in capitals":       {`{"a":"0123456789ABCDEF0123456789ABCDEF","b":"a_0123456789abcdef0123456789abcdeg"}`, false},
		"what stands for a value":  {`{"a":"\u0001\u0002"}`, false},
		"a shape that is too long": {`{"` + strings.Repeat("k", maxShape) + `":"123456789012345678"}`, false},
	} {
		_ = pack([]byte(tt.text))
		p := pack([]byte(tt.text))
		if got := p.String(); got != tt.text || p.Len() != len(tt.text) {
			t.Errorf("%s: %q became %q, of length %d", name, tt.text, got, p.Len())
		}
		if short := len(p)*2 < len(tt.text); short != tt.short {
			t.Errorf("%s: %d bytes of %d", name, len(p), len(tt.text))
		}
	}
}

// TestOneTextMakesNoShape: a shape takes more room than it saves with one text.
func TestOneTextMakesNoShape(t *testing.T) {
	text := []byte(`{"` + rand.Text() + `":"0123456789abcdef0123456789abcdef"}`)
	for _, want := range []int{0, 1, 1} {
		before := len(shapes.of)
		p := pack(text)
		if made := len(shapes.of) - before; made > want || p.packed() != (want > 0) {
			t.Errorf("%d shapes are made, and the text is packed: %v", made, p.packed())
		}
	}
}

func FuzzPack(f *testing.F) {
	f.Add([]byte(member))
	f.Add([]byte(`{"a":"1","b":"\\"}`))
	f.Add([]byte("\"\x02\":\"0\"")) // a key that looks like a value's place
	f.Fuzz(func(t *testing.T, text []byte) {
		for range 2 { // the first time of a shape its text stays as it is
			if p := pack(text); p.String() != string(text) || p.Len() != len(text) {
				t.Errorf("%q became %q", text, p.String())
			}
		}
	})
}

func BenchmarkPack(b *testing.B) {
	text := []byte(member)
	for b.Loop() {
		_ = pack(text)
	}
}

func BenchmarkString(b *testing.B) {
	_ = pack([]byte(member))
	p := pack([]byte(member))
	for b.Loop() {
		_ = p.String()
	}
}

// pack packs a text behind something else, as callers do.
func pack(text []byte) Text { return Text(Pack([]byte("before"), text)[len("before"):]) }
