// Package report answers `botnode status`. own.go makes a node's own report, and status.go makes the
// cluster's status from all nodes' reports. Package status computes the parts, and decides what is a
// problem.
package report
