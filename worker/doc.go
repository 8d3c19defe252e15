// Package worker (not public API) is the supervisor of a worker. A worker is a bot in discord.js or discord.py that
// botnode runs as a child process, and a copy is one run of that program. The supervisor starts and stops copies when a
// node tells it to, and reports how each has ended. It decides nothing itself: the node's worker/controller has copies
// started and restarted (docs/design/workers.md).
//
// The supervisor has a link, which is a long-lived connection, to each of its nodes. Each copy loads an add-on, which
// is botnode's code in JavaScript or Python that connects the bot's Discord library to the node.
//
// A copy is a process group. It is paused while its node is out of contact with the cluster, and it outlives neither
// its link nor the supervisor's process. On Linux, a process that leaves the group is still paused and ended with its
// copy. On other systems, and when the supervisor is killed, only the add-on in such a process ends it.
package worker
