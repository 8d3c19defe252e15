package discord

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/testkit/golden"
)

// TestWhatIntentsBringStays: by this the journal takes events, and the events of the
// proxy's clients are counted, alike on nodes of all versions. A change needs new rules
// (package fsm) that choose between the old list and the new one.
func TestWhatIntentsBringStays(t *testing.T) {
	var text strings.Builder
	for _, event := range slices.Sorted(maps.Keys(eventGroups)) {
		g := eventGroups[event]
		fmt.Fprintf(&text, "%s %d %d\n", event, g.guild, g.direct)
	}
	golden.Check(t, "eventgroups.txt", text.String())
}
