// Package discordcheck (not public API) tests whether Discord behaves as botnode's guarantees assume. It is
// `botnode doctor discord`, and uses the same gateway and REST clients as a node.
//
// It changes only messages that it has sent, and deletes them. Its interaction comes from a button, so it never
// touches the bot's commands. Results contain numbers from Discord but no text, so that they can be published.
package discordcheck
