// Package lookahead (not public API) looks at the events that wait for a worker, ahead of the worker's position in the
// journal. It answers two questions, and docs/design/late-events.md gives the reasons:
//
//   - Which waiting events has a later event superseded? See Later.
//   - Which events have to overtake the others, so that the worker sees a change that it has made? See Write, Changes
//     and SentAhead.
//
// The package reads no clock and does no I/O, and nothing in it is safe for concurrent use.
package lookahead
