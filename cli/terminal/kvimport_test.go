package terminal

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		p := NewProgress(&out)
		for tenths := 1; tenths <= 40; tenths++ {
			time.Sleep(100 * time.Millisecond)
			p.Printf("%d ", tenths)
		}
		if out.String() != "10 23 39 " {
			t.Errorf("lines after %stenths of a second", out.String())
		}
	})
}
