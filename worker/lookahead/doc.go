// Package lookahead (not public API) keeps a worker's cache right when its events don't run in the journal's order.
// docs/design/late-events.md gives the reasons.
//
//   - Which events have to overtake the others, so that the worker sees a change that it has made? See Write, Changes
//     and SentAhead.
//   - How does an older event keep from undoing the changes that have overtaken it? See Newest.
//
// The package reads no clock and does no I/O, and nothing in it is safe for concurrent use.
package lookahead
