package admin

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/jsonscan"
	"github.com/botnode/botnode/internal/textfile"
)

// Resume holds what is needed to resume the session of a disconnected shard, in the same cluster or
// another. Together with the bot's token it gives control of the session.
type Resume struct {
	Schema    int    `json:"schema"` // 1
	ClusterID string `json:"cluster_id"`
	Bot       string `json:"bot"`
	// UserID is the bot's account at Discord, "" if it is not known.
	UserID    string `json:"user_id"`
	Shard     int    `json:"shard"`
	Total     int    `json:"total"`
	SessionID string `json:"session_id"` // "" if the shard had no session
	ResumeURL string `json:"resume_url"`
	// Seq is the number of the last event that the cluster has committed.
	Seq     int64  `json:"seq"`
	Guilds  int    `json:"guilds"`
	Intents uint64 `json:"intents"`
	// User is Discord's object of the bot's account, which only READY brings.
	User json.RawMessage `json:"user,omitempty"`
	// Undone counts the committed events that handlers haven't finished. They stay in the original
	// cluster, which goes on handling them.
	Undone       int           `json:"undone"`
	UndoneEvents []UndoneEvent `json:"undone_events,omitempty"` // the oldest of them
	At           time.Time     `json:"at"`
}

// UndoneEvent is an event that was not handled when its shard was disconnected.
type UndoneEvent struct {
	Pos      uint64   `json:"pos"`
	Seq      int64    `json:"seq"`
	Type     string   `json:"type"`
	Guild    string   `json:"guild_id,omitempty"`
	Handlers []string `json:"handlers"`
}

// DisconnectRequest is the body of POST /v1/shards/{id}/disconnect.
type DisconnectRequest struct {
	// DrainMS is how long to wait for events that are not handled yet; nil for the default, 20 s.
	DrainMS *int64 `json:"drain_ms,omitempty"`
}

// ConnectRequest is the body of POST /v1/shards/{id}/connect.
type ConnectRequest struct {
	Of     int     `json:"of,omitempty"`     // how many shards the bot has in all
	To     string  `json:"to,omitempty"`     // the node that gets it; "" for any
	Resume *Resume `json:"resume,omitempty"` // session to resume; nil for the recorded one, or a new one
	Check  bool    `json:"check,omitempty"`  // only say whether it would be refused
}

// Sessions starts and ends shards' sessions at Discord at an operator's request.
type Sessions interface {
	// DisconnectShard takes a shard off Discord without ending its session, waits up to drain for
	// its events to be handled, and returns what is needed to resume the session. A shard that is
	// already disconnected gets the same answer.
	DisconnectShard(ctx context.Context, bot string, index int, drain time.Duration) (Resume, error)
	// ConnectShard connects a shard that is disconnected or not known yet. It returns the shard once it is ready, or
	// its current state after a timeout. With req.Check it only reports whether the request would be rejected.
	ConnectShard(ctx context.Context, bot string, index int, req ConnectRequest) (Shard, error)
	// RenewShard starts a new session for a shard. It returns the shard once it is ready, or its
	// current state after a timeout. A connected shard keeps its old session until the new one has
	// taken over; otherwise the bot loses what Discord sends in between.
	RenewShard(ctx context.Context, bot string, index int) (Shard, error)
	// Reshard raises a running bot's shard count. It returns the cost, or the progress if
	// resharding is already under way.
	Reshard(ctx context.Context, bot string, req ReshardRequest) (Reshard, error)
	// ImportShard loads the guilds of a shard that isn't connected yet into the caches.
	ImportShard(ctx context.Context, bot string, index, of int, evs []fsm.Imported) error
}

// How long a disconnect waits for handlers: by default, and at most.
const (
	drainTime = 20 * time.Second
	drainMost = 40 * time.Second
)

// maxState bounds one request of a shard's import. It must fit the largest event, a complete guild.
const maxState = 32 << 20

func (q *request) shardID() (int, error) {
	index, err := strconv.Atoi(q.PathValue("id"))
	if err != nil || index < 0 || index >= fsm.MaxShards {
		return 0, fmt.Errorf("%w: shard %q is not a number of a shard", ErrBadRequest, q.PathValue("id"))
	}
	return index, nil
}

// shard returns the bot and the number of the shard that a request is about.
func (q *request) shard() (bot string, index int, err error) {
	if bot, err = q.bot(); err != nil {
		return "", 0, err
	}
	index, err = q.shardID()
	return bot, index, err
}

// sessionRoutes begin and end the sessions of shards.
type sessionRoutes struct{ Sessions }

func (r sessionRoutes) disconnect(q *request) error {
	bot, index, err := q.shard()
	if err != nil {
		return err
	}
	var body DisconnectRequest
	if err := q.body(&body); err != nil {
		return err
	}
	drain := drainTime
	if body.DrainMS != nil {
		drain = time.Duration(*body.DrainMS) * time.Millisecond
	}
	if drain < 0 || drain > drainMost {
		return fmt.Errorf("%w: drain_ms is 0 to %d", ErrBadRequest, drainMost.Milliseconds())
	}
	ctx, cancel := q.command()
	defer cancel()
	out, err := r.DisconnectShard(ctx, bot, index, drain)
	if err != nil {
		return err
	}
	return q.json(out)
}

func (r sessionRoutes) connect(q *request) error {
	bot, index, err := q.shard()
	if err != nil {
		return err
	}
	var body ConnectRequest
	if err := q.body(&body); err != nil {
		return err
	}
	if err := body.check(bot, index); err != nil {
		return err
	}
	if body.Resume != nil { // Resume names the address that the bot's token is sent to
		if err := q.needs(fsm.AdminAll); err != nil {
			return err
		}
	}
	ctx, cancel := q.command()
	defer cancel()
	out, err := r.ConnectShard(ctx, bot, index, body)
	if err != nil {
		return err
	}
	return q.json(out)
}

func (r sessionRoutes) renew(q *request) error {
	bot, index, err := q.shard()
	if err != nil {
		return err
	}
	ctx, cancel := q.command()
	defer cancel()
	out, err := r.RenewShard(ctx, bot, index)
	if err != nil {
		return err
	}
	return q.json(out)
}

// check validates a request without consulting the cluster. It fills in Of from Resume.
func (c *ConnectRequest) check(bot string, index int) error {
	if c.Of < 0 || c.Of > fsm.MaxShards {
		return fmt.Errorf("%w: a bot has 1 to %d shards", ErrBadRequest, fsm.MaxShards)
	}
	if c.Resume == nil {
		return nil
	}
	r := c.Resume
	switch {
	case r.Schema != 1:
		return WithHint(fmt.Errorf("%w: resume information of schema %d", ErrBadRequest, r.Schema), "it is what `botnode shard disconnect` prints")
	case r.SessionID == "" || r.Seq < 1:
		return WithHint(fmt.Errorf("%w: the resume information has no session: the shard had none when it was disconnected", ErrBadRequest),
			"`botnode shard connect` without --resume begins one")
	case r.Bot != bot:
		return WithHint(fmt.Errorf("%w: the resume information is of bot %q, not of %q", ErrRefused, r.Bot, bot),
			"the bot keeps its name when it moves: events are told apart by it")
	case r.Shard != index:
		return fmt.Errorf("%w: the resume information is of shard %d, not of %d", ErrRefused, r.Shard, index)
	case r.Total < 1 || r.Total > fsm.MaxShards || c.Of != 0 && c.Of != r.Total:
		return fmt.Errorf("%w: the session is of a bot with %d shards in all, not %d", ErrRefused, r.Total, c.Of)
	case len(r.User) > 0 && jsonscan.ID(jsonscan.Get(r.User, "id")) == 0:
		return fmt.Errorf("%w: the resume information has a user that is none", ErrBadRequest)
	}
	c.Of = r.Total
	return nil
}

// StateLine is one event of a shard's exported guilds: a line of JSON.
type StateLine struct {
	T string          `json:"t"`
	D json.RawMessage `json:"d"`
}

// exportState writes the cached guilds of a disconnected shard as events that another cluster can
// import, one per line.
func exportState(q *request) error {
	index, err := q.shardID()
	if err != nil {
		return err
	}
	bot, err := q.bot()
	if err != nil {
		return err
	}
	err = q.state.Await(q.Context(), func(st *fsm.State) bool { // don't export a partly loaded guild
		b := st.Bot(bot)
		return b == nil || !b.Arriving(fsm.ShardKey{Layout: b.Layout, Index: uint32(index)})
	})
	if err != nil {
		return err
	}
	var guilds []discord.Snowflake
	problem := WithHint(fmt.Errorf("%w: %d", ErrUnknownShard, index), "`botnode shard list` shows the shards")
	err = q.viewBot(bot, func(b *fsm.Bot) {
		c := b.Cache()
		sh, ok := b.Shard(fsm.ShardKey{Layout: b.Layout, Index: uint32(index)})
		switch {
		case !ok:
		case !sh.Parked:
			problem = WithHint(fmt.Errorf("%w: shard %d is connected, and its guilds change", ErrRefused, index),
				fmt.Sprintf("`botnode shard disconnect %d` first", index))
		default:
			problem = nil
			guilds = slices.Collect(c.ShardGuilds(index, int(b.Layout)))
		}
	})
	if err = errors.Join(err, problem); err != nil {
		return err
	}
	q.w.Header().Set("Content-Type", "application/x-ndjson")
	q.begun = true
	for _, guild := range guilds {
		if err := q.exportGuild(bot, guild); err != nil {
			return err
		}
	}
	return nil
}

// exportGuild writes one guild, locking the state for one event at a time.
func (q *request) exportGuild(bot string, guild discord.Snowflake) error {
	x := cache.NewExport(guild)
	for {
		var l StateLine
		more := false
		err := q.viewBot(bot, func(b *fsm.Bot) {
			c := b.Cache()
			var name string
			var d []byte
			name, d, more = x.Next(c)
			l = StateLine{T: name, D: d}
		})
		if err != nil || !more {
			return err
		}
		b := append([]byte(`{"t":"`+l.T+`","d":`), l.D...)
		q.piece()
		if _, err := q.w.Write(append(b, "}\n"...)); err != nil {
			return err
		}
	}
}

// maxDepth bounds the nesting of an imported object, as the gateway does for events.
const maxDepth = 256

// importState loads the output of exportState into a shard that is not connected.
func (r sessionRoutes) importState(q *request) error {
	bot, index, err := q.shard()
	if err != nil {
		return err
	}
	of, err := q.number("of")
	if err != nil {
		return err
	}
	if of < 1 || of > fsm.MaxShards || uint64(index) >= of {
		return fmt.Errorf("%w: ?of= says how many shards the bot has in all, 1 to %d, and shard %d is one of them", ErrBadRequest, fsm.MaxShards, index)
	}
	evs, err := readState(http.MaxBytesReader(q.w, q.whole, maxState), index, int(of))
	if err != nil {
		return err
	}
	ctx, cancel := q.command()
	defer cancel()
	return q.done(r.ImportShard(ctx, bot, index, int(of), evs))
}

// readState parses the output of exportState and checks that each guild belongs to the shard.
func readState(r io.Reader, index, of int) ([]fsm.Imported, error) {
	var evs []fsm.Imported
	lines := json.NewDecoder(bufio.NewReader(textfile.Reader(r)))
	lines.DisallowUnknownFields()
	for n := 1; ; n++ {
		var l StateLine
		err := lines.Decode(&l)
		if errors.Is(err, io.EOF) {
			return evs, nil
		}
		if err != nil {
			return nil, fmt.Errorf("%w: object %d of the state is not the JSON that is expected: %w", ErrBadRequest, n, err)
		}
		if err := l.check(index, of); err != nil {
			return nil, fmt.Errorf("%w: object %d of the state: %w", ErrBadRequest, n, err)
		}
		evs = append(evs, fsm.Imported{Type: l.T, Raw: l.D})
	}
}

func (l *StateLine) check(index, of int) error {
	field := ""
	switch l.T {
	case discord.EventGuildCreate:
		field = "id"
	case discord.EventGuildMembersChunk:
		field = "guild_id"
	default:
		return fmt.Errorf("%q is no event that is imported", l.T)
	}
	if err := jsonscan.Depth(l.D, maxDepth); err != nil {
		return err
	}
	guild := discord.Snowflake(jsonscan.ID(jsonscan.Get(l.D, field)))
	if guild == 0 || discord.ShardOf(guild, of) != index {
		return fmt.Errorf("guild %s is not of shard %d of %d", guild, index, of)
	}
	return nil
}
