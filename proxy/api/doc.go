// Package api (not public API) is Discord's REST API as the proxy's clients see it: a request is
// authenticated by a client key, bounded, and sent through the bot's own limiter.
//
// It knows nothing of gateway sessions. docs/design/proxy-api.md explains the design.
package api
