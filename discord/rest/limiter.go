package rest

import (
	"context"
	"time"
)

// Limiter decides when a request may be sent. The default Limiter counts for a single node; [Cluster] asks the
// cluster's leader.
type Limiter interface {
	// Acquire returns once the request may be sent. Within a bucket the oldest request goes first, background
	// requests last, and no bucket waits for another. If the wait would outlast the context's deadline it returns a
	// *RateLimitError at once. It is safe for concurrent use.
	Acquire(ctx context.Context, r Request) (Permit, error)
}

// Permit is the right to send one request. Done must be called exactly once,
// when the answer's headers are there or when it is known that none will come.
type Permit interface {
	Done(a Answer)
}

// Identity selects the limits that a request counts against: Discord counts them per credential
// (topics/rate-limits.mdx).
type Identity uint8

// The identities of a request.
const (
	IdentityBot    Identity = iota // the bot's token
	IdentityNone                   // no Authorization header: counted for the IP address
	IdentityBearer                 // an OAuth2 token of the caller's
	identities                     // how many there are
)

// Request is what a Limiter needs to know of a request.
type Request struct {
	// Route is the method and template. Buckets are learned per Route.
	Route string
	// Major is the top-level resource.
	Major string
	// Identity selects the limits that apply.
	Identity Identity
	// Exempt is true if the global limit doesn't apply.
	Exempt bool `json:"-"`
	// Background is true if no person waits for the request. Other requests go first.
	Background bool `json:",omitempty"`
	// Patient is true if the time that the request waits doesn't count against its context's deadline, which is moved
	// by that time. Such a request fails only if a wait is known in advance to be longer than the time that was left
	// when the request began to wait.
	Patient bool `json:",omitempty"`
	// Fields is a hash of the names of the fields that a PATCH sets, or "". A sublimit, which is a 429 that the
	// bucket's counts don't explain, stops only the requests with the same Route and Fields.
	Fields string `json:",omitempty"`
	// IgnoresSublimits is true if the request is sent during such a stop, since its caller handles the 429 itself.
	IgnoresSublimits bool `json:",omitempty"`
	// Since is when the request began to wait; the oldest goes first. A retry keeps it, and so keeps its
	// position. It is unique within a RoundTripper. Other nodes are sent the age, never the time.
	Since time.Time `json:"-"`
	// Template is shown in errors.
	Template string `json:"-"`
}
