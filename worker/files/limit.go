package files

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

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

// amount is what some files take of the two limits.
type amount struct {
	bytes int64
	count int
}

// amountOf returns the amount of the files in a listing. forms may be nil.
func amountOf(found listing, forms shortForms) amount {
	a := amount{count: len(found)}
	for path, info := range found {
		a.bytes += forms.sizeOf(path, info)
	}
	return a
}

func (a amount) plus(b amount) amount { return amount{a.bytes + b.bytes, a.count + b.count} }

func (a amount) fits() bool { return a.bytes <= fileset.MaxBytes && a.count <= fileset.MaxFiles }

// share returns how much it takes of the limit that it is nearer to.
func (a amount) share() float64 {
	return max(float64(a.bytes)/fileset.MaxBytes, float64(a.count)/fileset.MaxFiles)
}

func smallestFirst(sizes map[string]amount) []string {
	return slices.SortedFunc(maps.Keys(sizes), func(a, b string) int {
		return cmp.Or(cmp.Compare(sizes[a].share(), sizes[b].share()), cmp.Compare(a, b))
	})
}
