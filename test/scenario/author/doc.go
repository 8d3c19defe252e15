// Package author runs bots that are written with the author's API on clusters in one process, on a virtual clock:
// leaders die, commands are registered once, timers ring once, and the store counts each greeting once.
//
// With -full the tests of timers and draws have the length of the figures in docs/benchmarks.md.
package author
