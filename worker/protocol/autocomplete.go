package protocol

import (
	"sort"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/origin"
)

// sendAutocompletionsAhead gives the copy the autocompletions that wait behind a backlog. They can't be deferred, and
// would expire before their turn. Other events can't go this way: a cursor can't say that a later event is finished.
func (d *delivery) sendAutocompletionsAhead(v *view) {
	list := d.host.interactionsOf(d.Ref.Bot)
	isReading := !d.copy.life.isLoading() && !d.connections.anyIsFull() && !d.copy.life.hasStoppedReading()
	if list == nil || !d.pace.isCatchingUp() || v.me.State != fsm.CopyActive || !isReading {
		return
	}
	from := max(d.cursor.read, d.cursor.guildsAt, d.pace.searchedTo)
	d.pace.searchedTo = list.read
	first := sort.Search(len(list.all), func(i int) bool { return list.all[i].Pos > from })
	for _, in := range list.all[first:] {
		if in.Kind != origin.Autocomplete || in.run.stage == sentAhead || !v.owns(in.Pos) {
			continue
		}
		e, isKept := v.bot.Retained(in.Pos)
		if !isKept || e.Blanked() || v.needsNoRun(e) || d.copy.interactions.isStaleForWorker(v, e) {
			continue
		}
		if stream := d.connections.forEvent(e); stream != nil {
			in.run.stage = sentAhead
			stream.push(Item{Entry: stream.ahead.Refresh(e), Ahead: true})
		}
	}
}
