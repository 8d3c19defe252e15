package api

import (
	"context"
	"net/url"
)

// The kinds of an ErrorGroup.
const (
	ErrorFailed   = "failed"   // a handler returned an error, a listener threw one, or either timed out
	ErrorCaught   = "caught"   // a worker printed or logged an error, and went on
	ErrorDied     = "died"     // an exception ended a loop, a task or a thread of a worker
	ErrorPanicked = "panicked" // a Go handler panicked
	ErrorCrashed  = "crashed"  // a worker's process ended unplanned, or a node crashed
	ErrorRefused  = "refused"  // Discord, or the node itself, refused a request
	// ErrorInterrupted is an end of a worker's process that was no crash of the program, and has interrupted events.
	ErrorInterrupted = "interrupted"
	// ErrorUnanswered is a worker's interaction that has got no answer, although no listener has thrown.
	ErrorUnanswered = "unanswered"
)

// ErrorGroup is an item of GET /v1/errors: a bot's errors that have the same cause and place in the code.
type ErrorGroup struct {
	ID string `json:"id"`
	// Cause is the error's first line, with placeholders for its ids and numbers. Cause and Latest.Error may quote a
	// user. So for a token with only the read right, both are replaced by HiddenText, and Latest has no stack.
	Cause string   `json:"cause"`
	Count int      `json:"count"`
	Nodes []string `json:"nodes"`
	// Latest is the most recent error of the group. Latest.Message is a title that never quotes a user. Latest.Pos is
	// the event's position, with which Client.Why finds what became of the event.
	Latest Happening `json:"latest"`

	Kind  string `json:"kind"`
	Place string `json:"place,omitempty"` // such as "bot.js:12"
	// Mixed is set on a catch-all group. One place in the code gets only a limited number of groups, and its errors
	// with any further causes are collected in this group.
	Mixed   bool  `json:"mixed,omitempty"`
	FirstMS int64 `json:"first_ms"`
	// Release and Commit name the deployed code of a worker in which the first error occurred. For a Go program,
	// Version names it instead.
	Release uint64 `json:"release,omitempty"`
	Commit  string `json:"commit,omitempty"`
	Version string `json:"version,omitempty"`
	// Guilds and Users count the guilds and users that were affected. Above 256 the counts are estimates.
	Guilds int `json:"guilds"`
	Users  int `json:"users"`
	// Interrupted has the newest events that the group's crashes or restarts have interrupted, the latest first.
	Interrupted []InterruptedEvent `json:"interrupted,omitempty"`
	// ByRelease is set for an error that a worker's listener has thrown or logged. It has the last ten releases in
	// which the error has occurred, the newest first. A canary is judged by it.
	ByRelease []ReleaseUsers `json:"by_release,omitempty"`
}

// ReleaseUsers counts the users who have met an error in one release. Release 0 is the code in the nodes' own folders.
type ReleaseUsers struct {
	Release uint64 `json:"release"`
	Users   int    `json:"users"`
	LastMS  int64  `json:"last_ms"` // when the error last occurred in that release
}

// InterruptedEvent is an event that was running, or may have been, when a worker's process ended. It doesn't run again.
type InterruptedEvent struct {
	// EndedMS is when the process ended. It is the same for all events of one crash.
	EndedMS int64 `json:"ended_ms"`
	// Pos is the position with which Client.Why finds what became of the event. It is 0 after a restore.
	Pos  uint64 `json:"pos,omitempty"`
	Type string `json:"type"`
	// Kind and Name are set for an interaction. Name is a command's path, or a custom id.
	Kind    string `json:"kind,omitempty"`
	Name    string `json:"name,omitempty"`
	Guild   string `json:"guild,omitempty"`
	Channel string `json:"channel,omitempty"`
	User    string `json:"user,omitempty"`
	Message string `json:"message,omitempty"`
}

// Errors lists the groups of errors, the latest first. If handler isn't "", it lists only the groups of that handler or
// command.
func (c *Client) Errors(ctx context.Context, handler string) (out []ErrorGroup, err error) {
	return out, c.get(ctx, "/errors", url.Values{"handler": {handler}}, &out)
}
