package varint

import (
	"encoding/binary"
	"testing"
)

func TestReader(t *testing.T) {
	b := binary.AppendUvarint(nil, 300)
	b = append(binary.AppendUvarint(b, 3), "joe!"...)
	r := Reader{Rest: b}
	if n, s := r.Uint(16), r.Text(); n != 300 || s != "joe" || r.Bad || string(r.Rest) != "!" {
		t.Errorf("%d, %q, %+v", n, s, r)
	}
	for what, r := range map[string]Reader{
		"too many bits":         {Rest: b},
		"nothing":               {},
		"a text that is cut":    {Rest: []byte("\x05joe")},
		"a number that is cut":  {Rest: []byte{0x80}},
		"a length beyond bytes": {Rest: binary.AppendUvarint(nil, 1<<63)},
	} {
		if what == "too many bits" {
			r.Uint(8)
		} else {
			r.Text()
		}
		if n, s := r.Uint(64), r.Text(); !r.Bad || n != 0 || s != "" {
			t.Errorf("%s: then %d, %q, %v", what, n, s, r.Bad)
		}
	}
}
