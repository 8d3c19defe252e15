package why

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/author/interactions"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/operator/errs"
)

const (
	// defaultSince is how far a search looks back unless it names one event.
	defaultSince = 24 * time.Hour
	// minSnowflake is below all of Discord's ids, and above all positions in a journal.
	minSnowflake = 1 << 40
	// discordClockSkew is how far Discord's clock may differ from a node's. It is also the margin of searches by time.
	discordClockSkew = time.Minute
	// maxRef bounds the bytes of a ref and of a command.
	maxRef = 512
)

var (
	linkPattern = regexp.MustCompile(
		`^<?(?:https?://)?(?:\w+\.)?discord(?:app)?\.com/channels/(\d+|@me)/(\d+)(?:/(\d+))?/?(?:[?#][^>]*)?>?$`)
	errorIDPattern = regexp.MustCompile("^`?((\\d+)-[0-9a-f]{4})`?$")
)

// query is a user's query with its ref resolved. The ref is a link to a message or channel, an error id, a position in
// the journal, or an id of Discord's.
type query struct {
	story.Query
	// withOwn includes the events that the bot itself has caused, even if the query doesn't name them.
	withOwn bool
	// errorID is the error id that the event must have, or "".
	errorID string
	// id is set if the ref is an id of Discord's. The ref doesn't tell whether it names a guild, a channel, a user or a
	// message.
	id discord.Snowflake
}

func parse(bot string, q api.WhyQuery, now time.Time) (query, error) {
	out := query{Query: story.Query{Bot: bot, Guild: q.Guild, Channel: q.Channel, User: q.User, Name: q.Command}}
	if len(q.Ref) > maxRef || len(q.Command) > maxRef {
		return out, fmt.Errorf("%w: `ref` and `command` must be at most %d bytes each", errs.ErrBadRequest, maxRef)
	}
	if ref := strings.TrimSpace(q.Ref); ref != "" && !out.resolve(ref) {
		return out, errs.WithHint(
			fmt.Errorf("%w: invalid ref %q: expected a link, error id, event position or Discord id",
				errs.ErrBadRequest, ref),
			"a link looks like https://discord.com/channels/GUILD/CHANNEL/MESSAGE, and an error id like 1234-9f3a")
	}
	switch {
	case q.Since > 0:
		out.Since = now.Add(-q.Since)
	case out.Message != 0:
		out.Since = out.Message.Time().Add(-discordClockSkew)
	case out.Pos == 0:
		out.Since = now.Add(-defaultSince)
	}
	return out, nil
}

// resolve narrows the query to what a ref names. It reports whether the ref is valid.
func (q *query) resolve(ref string) bool {
	if m := linkPattern.FindStringSubmatch(ref); m != nil {
		guild := number(m[1])
		channel := number(m[2])
		message := number(m[3])
		q.Guild = cmp.Or(guild, q.Guild)
		q.Channel = channel
		q.Message = message
		guildIsValid := guild != 0 || m[1] == "@me"  // a direct message has no guild
		messageIsValid := message != 0 || m[3] == "" // a link to a channel has no message
		return channel != 0 && guildIsValid && messageIsValid
	}
	if m := errorIDPattern.FindStringSubmatch(ref); m != nil {
		q.errorID = m[1]
		q.Pos = uint64(number(m[2]))
		return q.Pos != 0
	}
	n := number(ref)
	if n < minSnowflake {
		q.Pos = uint64(n)
	} else {
		q.id = n
	}
	return n != 0
}

// number parses an id or a position. It returns 0 if text isn't a number.
func number(text string) discord.Snowflake {
	n, err := discord.ParseSnowflake(text)
	if err != nil {
		return 0
	}
	return n
}

// interpretations returns the searches that the query may mean, the likeliest first.
func (q *query) interpretations(c *cache.Cache) []story.Query {
	first := q.Query
	if q.id == 0 {
		return readingsOfName(first)
	}
	guild := first
	channel := first
	user := first
	message := first
	guild.Guild = q.id
	channel.Channel = q.id
	user.User = q.id
	message.Message = q.id
	if _, in := c.Home(q.id); in {
		return []story.Query{guild}
	}
	if _, ok := c.ChannelGuild(q.id); ok {
		return []story.Query{channel}
	}
	if _, ok := c.User(q.id); ok {
		return []story.Query{user}
	}
	return []story.Query{user, message, channel, guild}
}

// readingsOfName returns the searches for what a query's name may be: a command's path, another name, or a part of a
// path. A command is typed as "/tag create" and recorded as "tag/create". Other names may have blanks.
func readingsOfName(asTyped story.Query) []story.Query {
	words := strings.Fields(strings.TrimPrefix(asTyped.Name, "/"))
	if len(words) == 0 {
		return []story.Query{asTyped}
	}
	path := asTyped
	path.Name = strings.Join(words, "/")
	part := asTyped
	part.Name = ""
	part.PathPart = path.Name
	return slices.Compact([]story.Query{path, asTyped, part})
}

// excludes reports whether an event has the position that the query's error id names, but is a different event. That
// happens after a restore, and with an error id from another cluster.
func (q *query) excludes(f *facts) bool {
	return q.errorID != "" && interactions.ErrorID(f.Pos, uint64(f.Message)) != q.errorID
}
