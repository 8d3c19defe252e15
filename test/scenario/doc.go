// Package scenario runs whole clusters as an operator does, on a virtual clock: see package testcluster. Nodes have
// production's timeouts, and the bounds on times are exact.
//
// With -processes the same scenarios run on real processes, one after the other, and print their times in place of
// asserting them. rounds.sh makes the published figures in that way.
package scenario
