package bigbuf

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestLikeTheBuiltins(t *testing.T) {
	noise := make([]byte, 11*step)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // never fails
	sizes := []int{0, 1, step, step + 1, 4 * step, 5*step + 7}
	for _, have := range sizes {
		for _, more := range sizes {
			b := slices.Clip(noise[:have])
			if got := Grow(b, more); !bytes.Equal(got, b) || cap(got) < have+more {
				t.Errorf("%d bytes grown by %d: other bytes, or a capacity of %d", have, more, cap(got))
			}
			if got := Append(b, noise[have:][:more]); !bytes.Equal(got, noise[:have+more]) {
				t.Errorf("%d bytes appended to %d: other bytes", more, have)
			}
		}
	}
}
