package worker

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
)

// JSON takes six bytes for each "<". A line of 1 MiB would end the supervisor's link, and all its copies.
func TestLastOutputFitsALineOfTheLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var last tail
		for range 1000 {
			last.add(strings.Repeat("<", maxLine))
		}
		const otherFields = 64 << 10
		encoded, _ := json.Marshal(last.recent(nil))
		if size := len(encoded); size < maxLine || size+otherFields > 1<<20 {
			t.Errorf("the last output takes %d bytes", size)
		}
	})
}
