// Package status computes the parts of the cluster's status from the nodes' reports and the replicated
// state: the condition of each bot and shard, and the problems that an operator should know of. It does
// no I/O. Package report asks the nodes and assembles the status.
package status
