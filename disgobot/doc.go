// Package disgobot runs an existing disgo bot on a cluster.
//
// A bot that is written against disgo's client keeps its listeners. Its main builds the client with
// New instead of disgo.New, and ends in Bot.Main instead of waiting for a signal:
//
//	b := botnode.New()
//	client, err := disgobot.New(b, token, options...)
//	...
//	err = client.OpenGateway(ctx) // as before; the node connects
//	...
//	b.Main()
//
// Its events then come from the replicated journal, its caches are the
// replicated ones, and its REST calls go through the node's limiter.
//
// # Guarantees
//
//   - Each event reaches the listeners at least once, on one node at a time, in the default order of botnode's
//     handlers. As for any such handler, an event is repeated only after a node dies or loses touch with the cluster,
//     or after a call is refused. The event counts as handled when the listeners have returned.
//   - Calls through event.Client().Rest, or through the event's own response methods, belong to the event. If the event
//     is repeated, they create no second message or channel, and an interaction is answered once. A node that has lost
//     the event to another node sends nothing. If a call was refused for that reason, the event is handled again, even
//     if the listener ignored the error.
//   - event.Client().Caches reads this node's replicated caches, also right after
//     a take-over. Events of updates and deletions carry the old object
//     (OldMember and the like) as it was before the event.
//   - A presence, once set, is kept for later sessions. Requests for members and voice states go to
//     the shard's owner.
//
// # Limitations
//
//   - An event may count as handled before the goroutines that its listeners started have done anything, so a node
//     failure loses their work. The same holds for all listeners of a client with asynchronous events. Calls that are
//     made after the listeners have returned aren't recognized as repeats.
//   - A client kept in a variable works, but its calls belong to no event.
//   - A listener that fails isn't retried: disgo's listeners return no error, and disgo only logs their panics. The
//     event counts as handled.
//   - With an EventManager that the program supplies, listeners may run one event at a time,
//     whatever the guild, as disgo's own manager does. Time spent waiting for other events counts
//     toward the handler's timeout, so move a slow listener into a botnode handler, which can be
//     registered alongside.
//   - The bot can't write to the caches. Bot.Caches and the configuration decide what is cached, not
//     disgo's policies and flags. Thread members are not cached.
//   - GuildJoin also comes for a guild that invited the bot while it was offline.
//     GuildAvailable is reported as GuildReady, GuildsReady may come more than once.
//   - OldLastPinTimestamp is already the new one: the caches have applied the event.
//   - Ready comes once per session, not once per process. Resumed, HeartbeatAck and raw events
//     never come. Gateway status and latency don't reflect the node's connection.
//   - A listener can't wait for a later event of its guild, such as the guild's member chunks: that
//     event is delivered after the listener has returned.
//   - Voice connections belong to a process and end with it.
package disgobot
