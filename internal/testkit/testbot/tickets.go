package testbot

import (
	"fmt"
	"strconv"
	"time"

	"github.com/botnode/botnode"
)

// The keys of tickets. Each handler of a message with the word "ticket" adds one to TicketCount, and writes the key
// that TicketKey names.
const (
	TicketPrefix = "ticket/"
	TicketCount  = TicketPrefix + "count"
)

// UnnumberedTicket is the handler that counts with Update, and so doesn't know its number. The others store theirs.
const UnnumberedTicket = "ticket-update"

// TicketHandlers are the handlers that draw tickets. They run side by side, so that their commits form a chain.
var TicketHandlers = []string{"ticket-a", "ticket-b", UnnumberedTicket}

// ticketsEvery is the time between two moments at which all nodes draw the tickets that have been asked for.
const ticketsEvery = 500 * time.Millisecond

// TicketKey returns the key of the ticket that a handler has drawn for message n.
func TicketKey(n int, handler string) string { return fmt.Sprintf("%s%d/%s", TicketPrefix, n, handler) }

// drawTicket waits for the next drawing, so that the nodes contest the key although messages are rare.
func drawTicket(c *botnode.Context, m message, handler string) error {
	select {
	case <-time.After(time.Until(time.Now().Truncate(ticketsEvery).Add(ticketsEvery))):
	case <-c.Done():
		return c.Err()
	}
	var number int64
	var err error
	if handler == UnnumberedTicket {
		_, err = botnode.Update(c.KV(), TicketCount, func(count *int64) error {
			*count++
			return nil
		})
	} else {
		number, err = c.KV().Increment(TicketCount, 1)
	}
	if err != nil {
		return err
	}
	return c.KV().Put(TicketKey(m.n, handler), strconv.AppendInt(nil, number, 10))
}
