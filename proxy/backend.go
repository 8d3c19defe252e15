package proxy

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
)

// ErrLeaving is wrapped by those errors of Backend.Serving that waiting won't fix: the node is drained or is stopping.
var ErrLeaving = errors.New("this node no longer accepts proxy clients")

// ErrIntentRefused is wrapped by the error of Backend.FollowIntents if Discord refuses a privileged intent.
var ErrIntentRefused = errors.New("discord rejected an intent")

// Replica is the node's copy of the cluster's state; see package replica.
type Replica interface {
	// View calls f with the applied state, and returns the applied index. f must be quick and keep only
	// what package fsm allows.
	View(f func(s *fsm.State)) (index uint64)
	// Sync returns once this node has applied everything committed before the call, as confirmed by a
	// quorum. An error means that no quorum answered in time.
	Sync(ctx context.Context) error
	// Changed is closed after the next change of the state.
	Changed() <-chan struct{}
	// Apply proposes a command built from the applied state, and returns its result once it is committed
	// and applied on this node. After any error the outcome is unknown.
	Apply(ctx context.Context, build func(*fsm.State) fsm.Command) (fsm.Result, error)
}

// Backend is the node that the proxy is part of. Its methods are safe for
// concurrent use.
type Backend interface {
	Replica
	// Report proposes a command that may wait for the next entry of the log, and returns when it is committed.
	Report(ctx context.Context, cmd fsm.Command) error
	// Propose is Apply, but returns when the command is committed, which spares the cluster a check of its leader.
	Propose(ctx context.Context, cmd fsm.Command) (fsm.Result, error)
	// Self names this process.
	Self() fsm.NodeRef
	// Wall is the clock by which sessions end. The leader removes them by its own.
	Wall() time.Time
	// Serving returns nil if this node may serve clients, or else the reason: the node isn't fresh, is
	// draining or stopping (ErrLeaving), or the cluster doesn't consider it up.
	Serving() error
	// Fresh reports whether a leader has answered this node of late.
	Fresh() bool
	// FollowIntents returns when the bot's sessions have the intents that its worker asks for. See ErrIntentRefused.
	FollowIntents(ctx context.Context, bot string, intents discord.Intents) error
	// Speak sends a payload on the gateway connection of the bot's shard with this
	// index, whichever node has it.
	Speak(ctx context.Context, bot string, shard int, op discord.Opcode, d []byte) error
	// REST returns a bot's rate-limited transport to Discord's API, and the API's base URL. The
	// RoundTripper adds the bot's token.
	REST(bot string) (http.RoundTripper, string, error)
	// ApplyReadEvents returns when this node has applied the events that the cluster has read for a guild, or if guild
	// is 0 for all of the bot's guilds. It gives up after a second.
	ApplyReadEvents(ctx context.Context, bot string, guild discord.Snowflake)
	// Distance returns what that transport has measured. Warm has it make a request, unless it has made one of late.
	Distance(bot string) deferral.Distance
	Warm(ctx context.Context, bot string)
}
