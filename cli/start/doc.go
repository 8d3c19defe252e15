// Package start (not public API) has the commands that run for as long as the bot does: `botnode start` for a node, and
// `botnode run` for a worker elsewhere.
package start
