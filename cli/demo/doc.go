// Package demo (not public API) is `botnode demo`: a simulated Discord, three nodes as real processes, a leader that is
// killed with SIGKILL under load, its return and a planned move, and the ledger of what that cost.
//
// The simulator keeps the ledger, so the nodes don't judge themselves. The demo is not a benchmark:
// it runs for seconds, on whatever machine it finds, and the figures of other libraries that it
// shows are quoted, never measured. It needs no internet and no token, and leaves no process and no
// file behind, except the nodes' logs after a failure.
//
// With Options.Worker the nodes run bot.js, and that is what is killed. npm may then download discord.js.
package demo
