// Package metrics has a node's Prometheus metrics: tables that are read from the status at each scrape, a Meter that
// counts what happens in between, and a bridge for the metrics of raft and memberlist. It uses no default registry.
package metrics
