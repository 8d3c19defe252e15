// Package remote (not public API) reaches a node for a command: it finds the target, makes the client, and asks another
// node if one doesn't answer. It also asks the user for what such a command needs.
package remote
