package story

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/botnode/botnode/internal/storage/recordfile"
)

// fill gives each stored field a value of its own. flag is that of the switches.
func fill(v reflect.Value, n *int64, flag func() bool) {
	*n++
	switch {
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(1_800_000_000+*n%3, *n)))
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).Tag.Get("json") != "-" {
				fill(v.Field(i), n, flag)
			}
		}
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), n, flag)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		fill(v.Index(0), n, flag)
		fill(v.Index(1), n, flag)
	case v.Kind() == reflect.Bool:
		v.SetBool(flag())
	case v.CanInt():
		v.SetInt(*n)
	case v.CanUint():
		v.SetUint(uint64(*n))
	default:
		v.SetString(strings.Repeat("x", int(*n)))
	}
}

// filled returns a record in which every so many-th switch is on.
func filled(every int64) (r Record) {
	var n int64
	fill(reflect.ValueOf(&r).Elem(), &n, func() bool { return n%every == 0 })
	return r
}

func TestEveryFieldIsStoredAndSent(t *testing.T) {
	odd := Record{Runs: []Run{{Took: -1, Requests: []Request{{}}}}}
	for _, want := range []Record{filled(1), filled(2), filled(3), {}, odd} {
		got, ok := decodeRecord(appendRecord(nil, &want))
		if !ok || !reflect.DeepEqual(got, want) {
			t.Fatalf("a field is missing in codec.go:\n got %+v\nwant %+v", got, want)
		}
		text, err := json.Marshal(want)
		var sent Record
		err = errors.Join(err, json.Unmarshal(text, &sent))
		if err != nil || !bytes.Equal(appendRecord(nil, &sent), appendRecord(nil, &want)) {
			t.Fatalf("JSON changes a record (%v): %s", err, text)
		}
	}
}

// TestReleasesOnlyExtendARecord: versions that don't know them write the shorter form, and read no further.
func TestReleasesOnlyExtendARecord(t *testing.T) {
	old := filled(1)
	for i := range old.Runs {
		old.Runs[i].Release, old.Runs[i].Commit = 0, ""
		old.Runs[i].Caught = nil
		old.Runs[i].Part = ""
		old.Runs[i].NoAddon = false
	}
	eachRequest(old.Runs, func(q *Request) { q.Field = "" })
	short := appendRecord(nil, &old)
	if got, ok := decodeRecord(short); !ok || !reflect.DeepEqual(got, old) {
		t.Errorf("got %+v", got)
	}
	if !bytes.HasPrefix(appendRecord(nil, new(filled(1))), short) {
		t.Error("a release changes the fields before it")
	}
}

func TestLongTextsAreCut(t *testing.T) {
	r, _ := decodeRecord(appendRecord(nil, &Record{Runs: []Run{{Err: strings.Repeat("€", maxText)}}}))
	if got := r.Runs[0].Err; len(got) != maxText/3*3 || !utf8.ValidString(got) {
		t.Errorf("%d bytes are kept", len(got))
	}
}

func FuzzDecodeRecord(f *testing.F) {
	f.Add(appendRecord(nil, new(filled(1))))
	f.Add(appendRecord(nil, answered(message(1))))
	f.Fuzz(func(t *testing.T, b []byte) {
		h := parseHead(b)
		r, ok := decodeRecord(b)
		if !ok {
			return
		}
		if len(b) < maxText && (!h.has(headOf(&r.Event)) || !headOf(&r.Event).has(&h)) {
			t.Errorf("the head %v isn't that of %+v", h, r.Event)
		}
		if got, ok := decodeRecord(appendRecord(nil, &r)); !ok || len(b) < maxText && !reflect.DeepEqual(got, r) {
			t.Errorf("got %+v, want %+v", got, r)
		}
	})
}

// plain is a cipher that lets the fuzzer's bytes through.
type plain struct{}

func (plain) NonceSize() int                           { return 0 }
func (plain) Overhead() int                            { return 0 }
func (plain) Seal(dst, _, b, _ []byte) []byte          { return append(dst, b...) }
func (plain) Open(dst, _, b, _ []byte) ([]byte, error) { return append(dst, b...), nil }

func FuzzSegment(f *testing.F) {
	folder := new(recordfile.Memory)
	o := optionsOf(folder)
	o.Cipher = plain{}
	s := Open(o)
	s.Record(answered(message(1)))
	s.Record(answered(message(2)))
	s.flush()
	name := s.segments[0].name
	f.Add(contentOf(folder, name))
	s.Close()
	f.Add(contentOf(folder, name))
	f.Fuzz(func(t *testing.T, b []byte) {
		o := o
		o.Folder = new(recordfile.Memory)
		_ = o.Folder.Replace(name, b)
		s := again(o)
		for _, r := range find(t, s, Query{User: firstUser + 1}).Records {
			if r.Event.User != firstUser+1 {
				t.Errorf("found %+v", r)
			}
		}
		if _, err := s.Forget(t.Context(), Subject{User: firstUser + 1}); err != nil {
			t.Error(err)
		}
		expect(t, find(t, s, Query{User: firstUser + 1}))
	})
}
