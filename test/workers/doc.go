// Package workers tests the promise to bots that know nothing of botnode, on real processes: three nodes run a bot
// in discord.js or discord.py, which is stopped in every way while a simulated Discord keeps it busy.
//
// The bots in testdata append each call of a listener to a file, a line each:
//
//	PID MICROSECONDS KIND GUILD ARGUMENTS
//
// The calls of all processes that botnode ran are compared with those of a copy that is connected directly and never
// stops. Answers are judged by the simulator's ledger. After a crash, only as much may be missing as the status counts
// as interrupted; with reruns, nothing.
//
// Everything runs in network namespaces, so no bot can reach the real Discord. That takes Linux and root. The tests
// need npm's registry, so they are behind a build tag. BOTNODE_LOGS names a folder for the logs of failed tests.
//
//	test/workers/run [-v] [-short | -times N] [-run TEST]
package workers
