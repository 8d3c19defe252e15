package api

import (
	"context"
	"net/url"
)

// The kinds of an ErrorGroup.
const (
	ErrorFailed   = "failed"   // a handler returned an error, a listener threw one, or either timed out
	ErrorPanicked = "panicked" // a Go handler panicked
	ErrorCrashed  = "crashed"  // a worker's process ended unplanned
	ErrorRefused  = "refused"  // Discord refused a request
)

// ErrorGroup is an item of GET /v1/errors: a bot's errors that have the same cause and place in the code.
type ErrorGroup struct {
	ID string `json:"id"`
	// Cause is the error's first line, with placeholders for its ids and numbers. Like Latest.Error it may quote a
	// user, so without the right operator both are HiddenText, and Latest has no stack.
	Cause string   `json:"cause"`
	Count int      `json:"count"`
	Nodes []string `json:"nodes"`
	// Latest is the last of the errors. Its Message is a title that quotes nobody, and its Pos names its story.
	Latest Happening `json:"latest"`

	Kind  string `json:"kind"`
	Place string `json:"place,omitempty"` // such as "bot.js:12"
	// Mixed says that the place has too many causes, and that this group has the rest of them.
	Mixed   bool  `json:"mixed,omitempty"`
	FirstMS int64 `json:"first_ms"`
	// Release and Commit name the deployed code that had the first error, or Version the Go program.
	Release uint64 `json:"release,omitempty"`
	Commit  string `json:"commit,omitempty"`
	Version string `json:"version,omitempty"`
	// Guilds and Users count those who met it. Above 256 they are estimates.
	Guilds int `json:"guilds"`
	Users  int `json:"users"`
}

// Errors lists the groups of errors, the latest first: those of a command or handler, or with "" all.
func (c *Client) Errors(ctx context.Context, handler string) (out []ErrorGroup, err error) {
	return out, c.get(ctx, "/errors", url.Values{"handler": {handler}}, &out)
}
