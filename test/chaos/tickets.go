//go:build unix

package chaos

import (
	"context"
	"strconv"

	"github.com/botnode/botnode/internal/testkit/testbot"
)

// wantsTickets reports whether message n also draws tickets from one contested key. The messages of each third second
// do, and those go to all shards.
func (o options) wantsTickets(n int) bool { return o.hasOrders() && n/o.rate%3 == 0 }

// judgeTickets checks that each message that counts has its tickets, that no two tickets have the same number, and
// that the contested key has counted each ticket once.
func (r *run) judgeTickets(ctx context.Context, fates []fate) {
	stored := r.keys(ctx, testbot.TicketPrefix)
	total, _ := strconv.Atoi(stored[testbot.TicketCount]) // 0 if there is no such key
	holders := map[string]string{}                        // by number
	for _, m := range fates {
		if !r.o.wantsTickets(m.n) {
			continue
		}
		for _, handler := range testbot.TicketHandlers {
			key := testbot.TicketKey(m.n, handler)
			number, isDrawn := stored[key]
			if isDrawn != m.counts {
				r.violate("%s of %.1fs is drawn: %v; its message counts: %v", key, r.since(m.at), isDrawn, m.counts)
			}
			if !isDrawn {
				continue
			}
			r.result.tickets++
			if other, isTaken := holders[number]; isTaken && handler != testbot.UnnumberedTicket {
				r.violate("%s and %s have the same number %s", other, key, number)
			}
			holders[number] = key
		}
	}
	if total != r.result.tickets {
		r.violate("%d tickets are drawn, and counted as %d", r.result.tickets, total)
	}
}
