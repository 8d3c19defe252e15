// Package dev (not public API) is `botnode dev`: a bot at a prompt. Each typed line becomes a user's message in a
// simulated Discord, and what the bot writes is printed. The node and the Discord are in memory
// (package node/lab): there is no token, no network and no file.
//
// It also works in scripts. If the input is a pipe there is no prompt. Each line waits until the bot has
// handled it, so answers come in the order of the lines, and at the end of the input it waits for pending work.
package dev
