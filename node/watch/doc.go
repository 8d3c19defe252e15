// Package watch records what a node sees happen and what its handlers do, for the console. The records
// are bounded and in memory, so they end with the process. The node that serves the console merges the
// records of all nodes (Book).
package watch
