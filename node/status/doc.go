// Package status (not public API) has the data and the rules behind `botnode status` and the console, without any I/O:
// what a node records about itself, and what counts as a problem. Package report collects and serves the data.
//
// For the present, [Report] is a node's current condition, [Bot] describes a bot from all nodes' reports and the
// replicated state, and [Problems] lists what an operator should act on.
//
// For the past, a [Recorder] keeps one process's recent counters and happenings, such as a death, a move or a warning,
// bounded and in memory. A [Timeline] merges the happenings of all nodes, and a [SeriesStore] holds the counts of the
// last day.
package status
