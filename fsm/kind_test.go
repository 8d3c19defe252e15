package fsm

import (
	"bytes"
	"math"
	"reflect"
	"testing"
)

// renumbered is a Drain under another kind.
type renumbered struct{ Drain }

// addKind makes a renumbered command known until the end of the test, under the newest rules.
func addKind(t *testing.T, k Kind) {
	t.Helper()
	rowsByKind[k] = rowOf[renumbered](k, KnownRules)
	rowsByType[reflect.TypeFor[*renumbered]()] = rowsByKind[k]
	t.Cleanup(func() {
		delete(rowsByKind, k)
		delete(rowsByType, reflect.TypeFor[*renumbered]())
	})
}

func TestTheBytesOfKinds(t *testing.T) {
	for k, want := range map[Kind][]byte{
		1: {1}, 126: {126}, 127: {127, 0}, 128: {127, 1}, 254: {127, 127}, 255: {127, 0x80, 1}, 256: {127, 0x81, 1},
		math.MaxUint16: {127, 0x80, 0xff, 3},
	} {
		var w writer
		if w.kind(k); !bytes.Equal(w.b, want) {
			t.Errorf("kind %d is written as %v, want %v", k, w.b, want)
		}
		r := reader{b: want}
		if got, isSkippable := r.kind(); got != k || isSkippable || r.end() != nil {
			t.Errorf("%v is read as %d, skippable %v, %v", want, got, isSkippable, r.err)
		}
	}
}

func TestACommandWithAPrefixedKindIsApplied(t *testing.T) {
	// Cut to a byte, this kind would be Drain's, which needs no rules.
	k := 1024 + KindOf(new(Drain))
	addKind(t, k)
	b := setup(t)
	drain := &renumbered{Drain{ID: joe.ID, On: true}}
	if res := b.do(drain)[0]; res != needsRules(KnownRules) {
		t.Errorf("under rules 1: %+v", res)
	}
	b.must(&Rules{N: KnownRules}, drain)
	if !b.state.nodes[joe.ID].Draining {
		t.Error("it had no effect")
	}
}

// The first byte 250 means a skippable command, as in older versions, and not the kind 250.
func TestASkippableCommandIsNoPrefixedKind(t *testing.T) {
	const k = 250
	addKind(t, k)
	b := setup(t)
	b.must(&Rules{N: KnownRules})
	skippable := Encode(1, &Drain{ID: joe.ID, On: true})
	skippable[0] = k
	if res := b.entry(EncodeBatch([][]byte{skippable}))[0]; res.Code != Refused || b.state.nodes[joe.ID].Draining {
		t.Errorf("it wasn't skipped: %+v", res)
	}
}
