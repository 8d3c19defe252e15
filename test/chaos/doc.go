// Package chaos tries to break a cluster, and then checks that botnode has kept its promises.
//
// A seed determines a schedule of faults and of operators' actions: their kinds, times, lengths and victims. Meanwhile
// users write to testbot.Tally, pay for orders and run commands, and clients write to the key-value store at all nodes.
// The same schedules and the same checks run on the virtual clock (TestSearch) and on real processes (TestChaos). On
// the virtual clock some seeds have a scripted worker. Real processes also get the faults that need a kernel.
//
// The checks, together called the judge, never rely on what one node says about itself. They use:
//
//   - the simulator's ledger of what Discord has received,
//   - the books, which are the test's own record of what users have written (see also test/tally),
//   - the digests and shard owners that the nodes report all the time, which must not contradict each other,
//   - a checker of linearizability (porcupine), which is given the clients' history,
//   - the exit codes of the processes.
//
// The same seed makes the same schedule, but not the same order of goroutines. So a failure may need several runs of
// its seed to be seen again; the logs of a run that failed are kept. docs/testing.md has the commands.
package chaos
