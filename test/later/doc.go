// Package later proves what is promised of what bots do later: timers and announcements. Clusters
// run in one process, on a clock that the tests put forward, while their nodes are killed.
//
// With -full the tests have the length of the figures in docs/benchmarks-parts.md.
package later
