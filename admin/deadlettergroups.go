package admin

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/zeebo/xxh3"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/errpattern"
)

// maxGroupPage is how many groups of dead letters are listed at a time.
const maxGroupPage = 100

// groupID names the group that has these properties. It is the same on all nodes.
func groupID(properties ...string) string {
	return strconv.FormatUint(xxh3.HashString(strings.Join(properties, "\x00")), 36)
}

// groupOf returns the id of a dead letter's group.
func groupOf(d *fsm.DeadLetter) string {
	return groupID(strings.Join(d.Entry.Handlers, "\x00"), strconv.FormatBool(d.Refused()), errpattern.Of(d.Err))
}

// letterGroup counts the dead letters of a group.
type letterGroup struct {
	id     string
	count  int
	first  int64
	latest *fsm.DeadLetter
}

// listDeadLetterGroups lists the groups of the dead letters that the filter selects, the largest first. The header
// Botnode-Cursor has the ?cursor= of the next page, and Botnode-Total the number of groups.
func listDeadLetterGroups(q *request) error {
	f, err := q.letterFilter()
	if err != nil {
		return err
	}
	limit, err := q.limit(maxGroupPage)
	if err != nil {
		return err
	}
	skip, err := q.number("cursor")
	if err != nil {
		return err
	}
	groups, err := q.letterGroups(f)
	if err != nil {
		return err
	}
	q.w.Header().Set(wire.TotalHeader, strconv.Itoa(len(groups)))
	groups = groups[min(skip, uint64(len(groups))):]
	if len(groups) > limit {
		q.w.Header().Set(wire.CursorHeader, fmt.Sprint(skip+uint64(limit)))
		groups = groups[:limit]
	}
	out := make([]api.DeadLetterGroup, len(groups))
	for i, g := range groups {
		out[i] = api.DeadLetterGroup{
			ID: g.id, Cause: q.errorText(errpattern.Of(g.latest.Reason())), Count: g.count, FirstMS: g.first,
			Latest: q.letterOf(g.latest),
		}
	}
	return q.json(out)
}

func (q *request) letterGroups(f letterFilter) ([]*letterGroup, error) {
	groups := make(map[string]*letterGroup)
	err := q.eachDeadLetter(f, 0, func(d *fsm.DeadLetter) bool {
		id := groupOf(d)
		g := groups[id]
		if g == nil {
			g = &letterGroup{id: id, first: d.Entry.At}
			groups[id] = g
		}
		g.count++
		g.latest = d
		return true
	})
	return slices.SortedFunc(maps.Values(groups), func(x, y *letterGroup) int {
		return cmp.Or(cmp.Compare(y.count, x.count), cmp.Compare(y.latest.Entry.Pos, x.latest.Entry.Pos))
	}), err
}
