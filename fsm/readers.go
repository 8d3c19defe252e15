package fsm

import (
	"slices"

	"github.com/botnode/botnode/discord"
)

// ProxyClients stands for the sessions of the proxy's clients among the readers of an event.
const ProxyClients = "proxy clients"

// Readers returns the sorted names of those who will read an event of a type from the journal, besides the handlers.
// Each consumer whose intents include the type is named by HandlerOf. The proxy's clients
// together are named ProxyClients.
func (b *Bot) Readers(event string) (names []string) {
	for name, c := range b.consumers.byName {
		if c.Begun && discord.Intents(c.Intents).BringsAny(event) {
			names = append(names, HandlerOf(name))
		}
	}
	if b.clients.wants(event) {
		names = append(names, ProxyClients)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
