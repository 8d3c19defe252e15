// Package chaos tries to break a cluster, and judges what came of it.
//
// A seed is a schedule of faults and operators' actions: which kind, when, for how long, whom. Meanwhile users write to
// testbot.Tally, pay for orders and run commands, and clients write to the key-value store at all nodes. The same
// schedules and the same judge run on the virtual clock (TestSearch), where some seeds have a scripted worker, and on
// real processes (TestChaos), which also have the faults that need a kernel.
//
// The judge is never a node's word for itself: it is the simulator's ledger, the
// books of what was said (test/tally), the digests and owners that all nodes tell
// at all times and that must not contradict each other, a checker of
// linearizability (porcupine) over the clients' history, and the processes' exit codes.
//
// The same seed makes the same schedule, but not the same order of goroutines. So a failure may need several runs of
// its seed to be seen again; the logs of a run that failed are kept. docs/testing.md has the commands.
package chaos
