package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/operator/errs"
)

// Limits of a search.
const (
	maxSearchIDs  = 200
	maxSearchName = 400 // bytes; Discord's names have at most 100 characters
	maxMatches    = 20  // of each kind
	// searchTime is how long the objects of one kind are searched by name.
	searchTime = time.Second
)

// searched lists the kinds of objects that a search finds. A search text that begins with a kind's mark, # or @, finds
// only that kind.
var searched = []searchedKind{
	{cache.Guilds, "guild", "", []string{"name"}},
	{cache.Channels, "channel", "#", []string{"name"}},
	{cache.Threads, "channel", "#", []string{"name"}},
	{cache.Users, "user", "@", []string{"username", "global_name"}},
}

type searchedKind struct {
	kind       cache.Kind
	name, mark string
	fields     []string // the JSON fields with the object's names; the first is shown
}

// inGuild reports whether the cache stores objects of this kind under their guild and their id. It stores an object of
// any other kind under its own id alone.
func (k searchedKind) inGuild() bool { return k.kind == cache.Channels || k.kind == cache.Threads }

// searchCache finds guilds, channels and users. ?q= is part of a name, or ids with commas between them.
func searchCache(q *request) error {
	if err := q.onlyParameters("q"); err != nil {
		return err
	}
	text := strings.TrimSpace(q.URL.Query().Get("q"))
	ids := parseIDs(text)
	switch {
	case strings.Trim(text, "#@") == "":
		return fmt.Errorf("%w: parameter q is required: part of a name, or a list of ids", errs.ErrBadRequest)
	case len(ids) > maxSearchIDs, ids == nil && len(text) > maxSearchName:
		return fmt.Errorf("%w: parameter q is too long: pass at most %d ids, or a name of at most %d bytes",
			errs.ErrBadRequest, maxSearchIDs, maxSearchName)
	}
	var c *cache.Cache // a frozen copy, so that the search doesn't delay the log
	if err := q.view(func(b *fsm.Bot) { c = b.Cache().Freeze() }); err != nil {
		return err
	}
	out := api.Found{Matches: findIDs(c, ids)}
	// A short number that matches no id may be part of a name. A number as long as an id isn't searched as a name,
	// because that could mean a walk through millions of users.
	shortNumber := len(ids) == 1 && len(text) < minIDDigits
	mayBeName := shortNumber && len(out.Matches) == 0
	if ids == nil || mayBeName {
		out = findName(q.Context(), c, strings.ToLower(text))
	}
	return q.json(out)
}

// minIDDigits is the length of Discord's oldest ids.
const minIDDigits = 17

// parseIDs returns the ids in a list with commas, or nil if text is anything else.
func parseIDs(text string) (ids []discord.Snowflake) {
	for part := range strings.SplitSeq(text, ",") {
		id, err := discord.ParseSnowflake(strings.TrimSpace(part))
		if err != nil {
			return nil
		}
		ids = append(ids, id)
	}
	return ids
}

func findIDs(c *cache.Cache, ids []discord.Snowflake) []api.Match {
	out := []api.Match{}
	for _, k := range searched {
		for _, id := range ids {
			ref := cache.Ref{Group: id}
			if k.inGuild() {
				guild, _ := c.ChannelGuild(id)
				ref = cache.Ref{Group: guild, ID: id}
			}
			if raw, ok := c.Object(k.kind, ref); ok {
				out = append(out, k.match(c, ref, raw))
			}
		}
	}
	return out
}

func findName(ctx context.Context, c *cache.Cache, text string) api.Found {
	mark := ""
	if text[0] == '#' || text[0] == '@' {
		mark = text[:1]
		text = text[1:]
	}
	out := api.Found{Matches: []api.Match{}}
	for _, k := range searched {
		if mark == "" || mark == k.mark {
			matches, partial := k.find(ctx, c, text)
			out.Matches = append(out.Matches, matches...)
			out.Partial = out.Partial || partial
		}
	}
	return out
}

// find returns the objects that have text in a name, those with exactly that name first.
func (k searchedKind) find(ctx context.Context, c *cache.Cache, text string) (matches []api.Match, partial bool) {
	ctx, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	var exact, others []api.Match
	seen := 0
	for ref, raw := range c.All(k.kind, cache.Ref{}) {
		seen++
		outOfTime := seen%cachePage == 0 && ctx.Err() != nil
		if len(exact) == maxMatches || outOfTime {
			partial = true
			break
		}
		switch has, is := k.named(raw, text); {
		case is:
			exact = append(exact, k.match(c, ref, raw))
		case has && len(others) <= maxMatches:
			others = append(others, k.match(c, ref, raw))
		}
	}
	matches = slices.Concat(exact, others)
	return matches[:min(len(matches), maxMatches)], partial || len(matches) > maxMatches
}

// named reports whether any of an object's names contains text (has), and whether any of them equals text (is).
func (k searchedKind) named(raw []byte, text string) (has, is bool) {
	left := len(k.fields)
	_ = jsonscan.Fields(raw, func(key, value []byte) bool { // the cache holds valid objects
		if slices.Contains(k.fields, string(key)) {
			name := strings.ToLower(jsonscan.String(value))
			has = has || strings.Contains(name, text)
			is = is || name == text
			left--
		}
		return left > 0
	})
	return has, is
}

func (k searchedKind) match(c *cache.Cache, ref cache.Ref, raw []byte) api.Match {
	name := textOf(raw, k.fields[0])
	if !k.inGuild() {
		return api.Match{Kind: k.name, ID: ref.Group.String(), Name: name}
	}
	guild, _ := c.Guild(ref.Group)
	return api.Match{
		Kind: k.name, ID: ref.ID.String(), Name: name, Guild: idText(ref.Group), GuildName: textOf(guild, "name"),
	}
}

// textOf returns a field of an object, or "" unless it is a string.
func textOf(raw []byte, field string) string { return jsonscan.String(jsonscan.Get(raw, field)) }

// idText formats an id, and returns "" for the id 0.
func idText(id discord.Snowflake) string {
	if id == 0 {
		return ""
	}
	return id.String()
}
