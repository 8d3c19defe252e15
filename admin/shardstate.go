package admin

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/input/textfile"
	"github.com/botnode/botnode/internal/operator/errs"
)

// maxState bounds one request of a shard's import. It must fit the largest event, a complete guild.
const maxState = 32 << 20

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
	problem := errs.WithHint(fmt.Errorf("%w: %d", errs.ErrUnknownShard, index), "`botnode shard list` shows the shards")
	err = q.viewBot(bot, func(b *fsm.Bot) {
		c := b.Cache()
		sh, ok := b.Shard(fsm.ShardKey{Layout: b.Layout, Index: uint32(index)})
		if !ok {
			return
		}
		if !sh.Parked {
			problem = errs.WithHint(
				fmt.Errorf("%w: can't export shard %d while it is connected", errs.ErrRefused, index),
				fmt.Sprintf("run `botnode shard disconnect %d` first", index))
			return
		}
		problem = nil
		guilds = slices.Collect(c.ShardGuilds(index, int(b.Layout)))
	})
	if err = errors.Join(err, problem); err != nil {
		return err
	}
	q.w.Header().Set("Content-Type", "application/x-ndjson")
	q.headerSent = true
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
		var l api.StateLine
		more := false
		err := q.viewBot(bot, func(b *fsm.Bot) {
			c := b.Cache()
			var name string
			var d []byte
			name, d, more = x.Next(c)
			l = api.StateLine{T: name, D: d}
		})
		if err != nil || !more {
			return err
		}
		b := append([]byte(`{"t":"`+l.T+`","d":`), l.D...)
		q.extendDeadline()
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
		return fmt.Errorf("%w: invalid shard count %d in parameter \"of\": it must be above shard %d, and at most %d",
			errs.ErrBadRequest, of, index, fsm.MaxShards)
	}
	evs, err := readState(http.MaxBytesReader(q.w, q.rawBody, maxState), index, int(of))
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
		var l api.StateLine
		err := lines.Decode(&l)
		if errors.Is(err, io.EOF) {
			return evs, nil
		}
		if err != nil {
			return nil, fmt.Errorf("%w: can't decode object %d of the shard state: %w", errs.ErrBadRequest, n, err)
		}
		if err := checkStateLine(l, index, of); err != nil {
			return nil, fmt.Errorf("%w: object %d of the shard state: %w", errs.ErrBadRequest, n, err)
		}
		evs = append(evs, fsm.Imported{Type: l.T, Raw: l.D})
	}
}

func checkStateLine(l api.StateLine, index, of int) error {
	field := ""
	switch l.T {
	case discord.EventGuildCreate:
		field = "id"
	case discord.EventGuildMembersChunk:
		field = "guild_id"
	default:
		return fmt.Errorf("can't import events of type %q", l.T)
	}
	if err := jsonscan.Depth(l.D, maxDepth); err != nil {
		return err
	}
	guild := discord.Snowflake(jsonscan.ID(jsonscan.Get(l.D, field)))
	if guild == 0 || discord.ShardOf(guild, of) != index {
		return fmt.Errorf("guild %s doesn't belong to shard %d of %d", guild, index, of)
	}
	return nil
}
