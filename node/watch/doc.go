// Package watch records what a node sees happen and what its handlers do, for the console. The records
// are bounded and in memory, so they end with the process. The node that serves the console merges the
// records of all nodes (Book). Only the counts of the last day are copied between nodes and saved (Ledger).
package watch
