package packed

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func encoded(texts ...Text) (records []string) {
	var e Encoder
	for _, text := range texts {
		records = append(records, string(e.Append(nil, text)))
	}
	return records
}

// decoded returns the texts of records up to the first invalid one.
func decoded(t *testing.T, records ...string) (texts []string) {
	t.Helper()
	var d Decoder
	for _, record := range records {
		if !d.Note([]byte(record)) {
			break
		}
		stored, text, ok := d.Decode([]byte("ab"), []byte("c"), []byte(record))
		if !ok {
			break
		}
		if got := Text(stored[2:]); got.String() != string(text[1:]) || got.Len() != len(text[1:]) {
			t.Fatalf("%q is stored as %q, of length %d", text[1:], got.String(), got.Len())
		}
		texts = append(texts, string(text[1:]))
	}
	return texts
}

// Which texts a process has packed depends on what it has seen before. Its streams must not.
func TestStreamIsTheSameHoweverTextsArePacked(t *testing.T) {
	sparse := `{"` + strings.Repeat("k", 100) + `":"%s"}`
	texts := []string{
		member, `{"` + rand.Text() + `":"1"}`, "", "\x00{}", `{"a":"b`, `{"` + strings.Repeat("k", maxShape) + `":1}`,
		fmt.Sprintf(sparse, "long enough"), fmt.Sprintf(sparse, "x"),
	}
	texts = slices.Repeat(texts, 3)
	var asTheyWere, packed []Text
	for _, text := range texts {
		asTheyWere, packed = append(asTheyWere, Text(plain(nil, []byte(text)))), append(packed, pack([]byte(text)))
	}
	records := encoded(packed...)
	if want := encoded(asTheyWere...); !slices.Equal(records, want) {
		t.Errorf("records %q, want %q", records, want)
	}
	if got := decoded(t, records...); !slices.Equal(got, texts) {
		t.Errorf("texts %q, want %q", got, texts)
	}
	if again := records[len(texts)/3]; len(again)*3 > len(member) {
		t.Errorf("a member of %d bytes takes %d", len(member), len(again))
	}
}

func TestStreamWithMoreShapesThanItNumbers(t *testing.T) {
	var e Encoder
	var d Decoder
	for i := range maxShapes + 1 {
		text := fmt.Sprintf(`{"k%d":1}`, i)
		record := e.Append(nil, Text(text))
		if isPlain := string(record) == "\x00"+text; !d.Note(record) || isPlain != (i == maxShapes) {
			t.Fatalf("text %d has the record %q", i, record)
		}
	}
}

func TestInvalidRecords(t *testing.T) {
	first := func(name, values string) string { return "\x03" + string(rune(len(name))) + name + values }
	const braces = "{}\x01\x00\x02\x03\x00" // around a hash
	if got := decoded(t, first(braces, strings.Repeat("\x00", hashBytes))); len(got) != 1 {
		t.Fatal("a valid record is refused")
	}
	for what, record := range map[string]string{
		"nothing":                    "",
		"an unknown shape":           "\x02",
		"a shape out of order":       "\x05\x04{}\x00\x00",
		"a name that is cut off":     "\x03\x09{}",
		"a place beyond the literal": first("{}\x09\x00\x01\x03\x00", "\x01"),
		"an unknown kind of value":   first("{}\x01\x00\x09\x03\x00", ""),
		"too few values":             first(braces, "abc"),
		"too many values":            first(braces, strings.Repeat("\x00", hashBytes+1)),
		"a text that grows too much": first(strings.Repeat(" ", maxGrowth+1)+"\x00\x00", ""),
	} {
		if got := decoded(t, record); len(got) > 0 {
			t.Errorf("%s became %q", what, got)
		}
	}
}

func FuzzDecode(f *testing.F) {
	records := encoded(member, member)
	f.Add(records[0], records[1])
	f.Fuzz(func(t *testing.T, first, second string) { decoded(t, first, second, second) })
}
