package history

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/botnode/botnode/admin"
)

// Outages returns the times in which the cluster was down, the newest first. It has those, too, that warnings have
// pushed out of the console's timeline.
func (h *History) Outages(ctx context.Context) []admin.Happening {
	h.recollect(ctx)
	_, all := h.kept()
	for _, recent := range h.book.Timeline(nil) {
		all[recent.ID] = recent
	}
	maps.DeleteFunc(all, func(_ string, one admin.Happening) bool { return one.Kind != admin.HappenedDown })
	return slices.SortedFunc(maps.Values(all), func(a, b admin.Happening) int { return cmp.Compare(b.AtMS, a.AtMS) })
}
