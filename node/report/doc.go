// Package report (not public API) queries the cluster's nodes over the network, and serves the results to the admin
// API. The data that it collects, and the rules that turn it into problems, are in package status.
//
//   - [Local] reports on this node alone, and answers its health checks.
//   - [Cluster] asks all nodes: for `botnode status`, for `botnode doctor`, and for a debug bundle.
//   - [History] adds the past: the console's timeline and charts, and outages.
//   - [HashChecker] compares the nodes' state digests.
package report
