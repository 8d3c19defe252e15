package setup

import (
	"bytes"
	"maps"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/input/kvjson"
)

func TestImportReadsEachByteOfAnExportedStore(t *testing.T) {
	t.Parallel()
	for _, store := range []map[string]fsm.KVItem{{}, {
		"mention":   {Value: []byte("{\"text\":\"<@1> & \u2028 \\u00e9\",\"id\":18446744073709551615}")},
		"spaced":    {Value: []byte("{ \"a\": 1 }\n")},
		"binary":    {Value: []byte("\x00\xff")},
		"empty":     {},
		"null":      {Value: []byte("null")},
		"key\xff":   {Value: []byte("1")},
		"expiring":  {Value: []byte("true"), Expires: 1_900_000_000_000},
		"not UTF-8": {Value: []byte("\"\xff\"")},
	}} {
		withTimeline := maps.Clone(store)
		withTimeline[fsm.TimelinePrefix+"1"] = fsm.KVItem{Value: []byte("{}")}
		var file bytes.Buffer
		if err := writeStore(&file, maps.All(withTimeline)); err != nil {
			t.Fatal(err)
		}
		list, err := kvjson.Read(&file, kvjson.Options{MaxKey: fsm.MaxKey, MaxValue: fsm.MaxValue})
		if err != nil || list.NotUTF8 != "" || len(list.Keys) != len(store) {
			t.Fatalf("the import reads %+v, %v", list, err)
		}
		for _, got := range list.Keys {
			want, isStored := store[got.Key]
			if !isStored || !bytes.Equal(got.Value, want.Value) || got.Expires != want.Expires {
				t.Errorf("%q has %q until %d, want %q until %d", got.Key, got.Value, got.Expires, want.Value, want.Expires)
			}
		}
	}
}
