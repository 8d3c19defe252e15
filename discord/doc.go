// Package discord is the wire vocabulary of Discord's gateway: snowflakes,
// opcodes, close codes with their verdicts, intents, and event names.
//
// It holds only names and pure functions over them. It opens no connection, keeps no state, decodes no
// event, and depends on no other package of this module. So the client, the simulator that tests the
// client, and the replicated state machine can share this vocabulary and no other code.
//
// Facts cite the public documentation by path (under developers/):
// events/gateway.mdx, events/gateway-events.mdx and
// topics/opcodes-and-status-codes.mdx.
package discord
