// Package demo (not public API) is `botnode demo`. It starts a simulated Discord and three nodes as real processes.
// Under load, it kills the leader with SIGKILL, restarts it, and moves a shard. Then it prints the ledger: the record
// of which pings were answered, how often and how quickly.
//
// The simulator keeps the ledger, so the nodes don't judge themselves. The demo is not a benchmark: it runs for
// seconds, on whatever machine it finds, and the figures of other libraries that it shows are quoted, never measured.
// It needs no internet and no token, and leaves no process and no file behind, except the nodes' logs after a failure.
//
// With Options.Worker the nodes run bot.js, a discord.js bot, and the demo kills that bot's process. npm may then
// download discord.js.
package demo
