package membership

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

func key(b byte) []byte { return bytes.Repeat([]byte{b}, 32) }

const wrongKey = "no installed keys could decrypt"

// wantNoGossip asserts that one node fails to join the gossip of another, with some words.
func wantNoGossip(t *testing.T, from, to *testNode, words string) {
	t.Helper()
	if got, err := from.Join([]string{to.t.Addr()}); got != 0 || err == nil || !strings.Contains(err.Error(), words) {
		t.Errorf("%s to %s: joined %d, %v; want %q", from.Self().ID, to.Self().ID, got, err, words)
	}
}

// TestGossipKeepsKeysApart has nodes with another key, with none, and with one
// that is still to come.
func TestGossipKeepsKeysApart(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		on := memnet.New()
		a := startNode(t, on, "a", 1, key(1))
		other, plain := startNode(t, on, "b", 1, key(2)), startNode(t, on, "c", 1)
		later := startNode(t, on, "d", 1, [][]byte{}...)
		wantNoGossip(t, other, a, wrongKey)
		wantNoGossip(t, a, other, wrongKey)
		wantNoGossip(t, plain, a, "encryption is not configured")
		wantNoGossip(t, a, plain, "remote state is not encrypted")
		wantNoGossip(t, later, a, "no gossip encryption key is set yet")
		wantNoGossip(t, a, later, "failed to join "+later.t.Addr()) // it hangs up without a reason
		if len(a.Members()) != 1 {
			t.Errorf("a knows %v", a.Members())
		}
		if err := later.SetKeys([][]byte{key(1)}); err != nil {
			t.Fatal(err)
		}
		if got, err := later.Join([]string{a.t.Addr()}); got != 1 || err != nil {
			t.Errorf("with the key: joined %d, %v", got, err)
		}
		if err := plain.SetKeys([][]byte{key(1)}); err == nil {
			t.Error("keys were set where gossip is in clear")
		}
	})
}

// TestKeysRotateWithoutABreak changes the key of two nodes step by step, with an
// exchange after each.
func TestKeysRotateWithoutABreak(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		old, fresh := key(1), key(2)
		on := memnet.New()
		a, b := startNode(t, on, "a", 1, old), startNode(t, on, "b", 1, old)
		exchange := func(step string) {
			t.Helper()
			for _, pair := range [][2]*testNode{{a, b}, {b, a}} {
				if got, err := pair[0].Join([]string{pair[1].t.Addr()}); got != 1 || err != nil {
					t.Fatalf("%s: %d, %v", step, got, err)
				}
			}
		}
		exchange("at first")
		for _, step := range [][][]byte{{old, fresh}, {fresh, old}, {fresh}} {
			for _, n := range []*testNode{a, b} {
				if err := n.SetKeys(step); err != nil {
					t.Fatal(err)
				}
				exchange("step")
			}
		}
		late := startNode(t, on, "c", 1, old)
		wantNoGossip(t, late, a, wrongKey)
	})
}

// TestRetiredKeysGo: the ring has the given keys and no others, whichever steps of a rotation were skipped.
func TestRetiredKeysGo(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		n := startNode(t, memnet.New(), "a", 1, key(1))
		for _, step := range [][][]byte{{key(2), key(1)}, {key(2), key(3)}, {key(4), key(3)}, {key(5)}} {
			if err := n.SetKeys(step); err != nil {
				t.Fatal(err)
			}
			if got := n.keys.GetKeys(); !slices.EqualFunc(got, step, bytes.Equal) {
				t.Errorf("the ring has %x, want %x", got, step)
			}
		}
	})
}
