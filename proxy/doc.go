// Package proxy (not public API) lets bots in any language use the cluster as if it were Discord. It serves the port
// and a gateway whose sessions survive the node that serves them; the REST API is in package api below it.
// docs/design/proxy.md explains the design.
//
// Clients present a client key instead of the bot's token, which never leaves the node. botnode's guarantees for an
// event end when the event is written to the client's connection.
package proxy
