package protocol

import (
	"sort"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/origin"
)

// sendAutocompletionsAhead gives the copy the autocompletions that wait behind a backlog. They can't be deferred, and
// would expire before their turn. Other events can't go this way: a cursor can't say that a later event is finished.
func (c *WorkerCopy) sendAutocompletionsAhead(v *view) {
	list := c.host.interactionsOf(c.Ref.Bot)
	isReading := !c.isLoading() && !c.connections.anyIsFull() && !c.hasStoppedReading()
	if list == nil || !c.pace.isCatchingUp() || v.me.State != fsm.CopyActive || !isReading {
		return
	}
	from := max(c.cursor.read, c.pace.searchedTo)
	c.pace.searchedTo = list.read
	first := sort.Search(len(list.all), func(i int) bool { return list.all[i].Pos > from })
	for _, in := range list.all[first:] {
		if in.Kind != origin.Autocomplete || in.wasSentAhead || !v.owns(in.Pos) {
			continue
		}
		e, isKept := v.bot.Retained(in.Pos)
		if !isKept || e.Blanked() || v.needsNoRun(e) || c.isStaleForWorker(v, e) {
			continue
		}
		if stream := c.connections.forEvent(e); stream != nil {
			in.wasSentAhead = true
			stream.push(Item{Entry: e, Ahead: true})
		}
	}
}
