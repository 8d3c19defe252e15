//go:build unix

package releases

import (
	"slices"
	"testing"

	"github.com/botnode/botnode/fsm"
)

func TestAFolderCountsUntilItsFilesAreLeft(t *testing.T) {
	b := newBed(t)
	first := b.deploy(bot, plain)
	b.serve()
	second := b.deploy(bot, fsm.ReleaseInfo{LeavesFiles: true})
	if got := b.in.Served(); !slices.Contains(got, first) {
		t.Errorf("before the second release serves: %q", got)
	}
	b.serve()
	if got := b.in.Served(); !slices.Equal(got, []string{second}) {
		t.Errorf("afterwards: %q", got)
	}
}
