package fsm

import (
	"slices"

	"github.com/botnode/botnode/discord"
)

// ProxyClients stands for the sessions of the proxy's clients among the readers of an event.
const ProxyClients = "proxy clients"

// Readers returns who is to read an event from the journal besides the handlers, sorted: the consumers whose intents
// bring its type, each as ConsumerHandler and its name, and ProxyClients.
func (b *Bot) Readers(event string) (names []string) {
	for name, c := range b.consumers.byName {
		if c.Begun && discord.Intents(c.Intents).BringsAny(event) {
			names = append(names, ConsumerHandler+name)
		}
	}
	if b.clients.wants(event) {
		names = append(names, ProxyClients)
	}
	slices.Sort(names)
	return names
}
