package start

import (
	"testing"

	"github.com/botnode/botnode/membership"
)

// TestADirectoryKeepsItsNode: the host is renamed, or its container, and no --id is given.
func TestADirectoryKeepsItsNode(t *testing.T) {
	dir := t.TempDir()
	id, err := membership.OpenIdentity(dir, "the-name-of-then")
	must(t, err)
	must(t, id.Close())
	if got, err := nodeID("", dir); got != "the-name-of-then" || err != nil {
		t.Errorf("%q, %v", got, err)
	}
	if got, err := nodeID("joe", dir); got != "joe" || err != nil {
		t.Errorf("a name that is given: %q, %v", got, err)
	}
}
