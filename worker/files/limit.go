package files

import (
	"fmt"
	"maps"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// checkLimits fails if the cut's set would be too large with the files that were found, and without the deleted ones.
// It is called before they are read, so that they take no memory then.
func (c *cut) checkLimits(found listing, deleted fileset.Changes) error {
	size := c.set.Size()
	count := c.set.Len() - len(deleted) + len(found)
	for path := range deleted {
		size -= c.set.Contents(path).Size()
	}
	for path, info := range found {
		size += c.forms.sizeOf(path, info)
	}
	fits := func() bool { return size <= fileset.MaxBytes && count <= fileset.MaxFiles }
	for path := range found {
		if fits() { // most sets fit even with both versions of each file, which spares the search for the old ones
			break
		}
		if old := c.set.Get(path); old != nil {
			size -= old.Size()
			count--
		}
	}
	if fits() {
		return nil
	}
	return c.tooLarge(found, deleted)
}

// tooLarge returns the error of checkLimits, which names the largest paths.
func (c *cut) tooLarge(found listing, deleted fileset.Changes) error {
	sizes := maps.Collect(c.set.With(deleted).Sizes())
	for path, info := range found {
		sizes[path] = c.forms.sizeOf(path, info)
	}
	return fmt.Errorf("%w: %s", fileset.ErrTooLarge, fileset.Largest(maps.All(sizes)))
}
